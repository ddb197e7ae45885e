"""The application's work, on the rows of books.json."""

from django.contrib import admin
from django.contrib.auth.models import User
from django.db import IntegrityError, transaction
from django.db.models import Count, F, Sum
from django.test import TestCase, TransactionTestCase

from .models import Author, Book


class Admin(TestCase):
    fixtures = ("books.json",)

    def setUp(self):
        self.user = User.objects.create_superuser("root", password="secret")
        self.post("login/", username="root", password="secret")

    def post(self, page, **form):
        self.assertEqual(self.client.post("/admin/" + page, form).status_code, 302)

    def test_every_page(self):
        self.assertContains(self.client.get("/admin/"), "Books")
        for model in admin.site._registry:
            base = f"/admin/{model._meta.app_label}/{model._meta.model_name}/"
            pages = ["", "?q=a&o=1", "add/"]
            if row := model.objects.first():
                pages += [f"{row.pk}/{p}/" for p in ("change", "history", "delete")]
            for page in pages:
                self.assertEqual(self.client.get(base + page).status_code, 200)

    def test_filters_follow_the_time_zone(self):
        page = self.client.get("/admin/library/book/?published__year=2021&q=ANON")
        self.assertContains(page, "Edda")
        self.assertNotContains(page, "Beowulf")

    def test_add_change_delete(self):
        form = {"author": 1, "position": 3, "price": "1.25", "details": '{"a": 1}'}
        self.post("library/book/add/", title="Saga", readers=[self.user.pk], **form)
        book = self.user.book_set.get(details__a=1)
        self.post(f"library/book/{book.pk}/change/", title="Tale", **form)
        self.assertEqual(Book.objects.get(pk=book.pk, readers=None).title, "Tale")
        self.post("library/author/1/delete/", post="yes")
        self.assertFalse(Book.objects.exists())


class Transactions(TransactionTestCase):
    fixtures = ("books.json",)

    def test_keys_are_checked_at_the_commit(self):
        with transaction.atomic():
            Book.objects.create(title="Early", author_id=7, position=1)
            Author.objects.create(pk=7, name="Unknown")
            Book.objects.filter(author=1).update(position=F("position") + 1)
        for author, position in [(8, 9), (7, 1)]:
            book = None
            with self.assertRaises(IntegrityError), transaction.atomic():
                book = Book.objects.create(author_id=author, position=position)
            self.assertFalse(Book.objects.filter(pk=book.pk).exists())
        totals = Author.objects.annotate(n=Count("book"), s=Sum("book__position"))
        self.assertCountEqual(totals.values_list("n", "s"), [(2, 5), (1, 1)])

    def test_locking_a_join(self):
        books = Book.objects.select_related("author").filter(author__name="Anonymous")
        for options in [{}, {"of": ["self"], "skip_locked": True}, {"nowait": True}]:
            with transaction.atomic():
                book = books.select_for_update(**options).order_by("position").first()
                book.price += 1
                book.save()
        self.assertEqual(str(Book.objects.get(title="Edda").price), "12.50")
