"""The application's models. FIRST_EDITION selects those before its second migration."""

import os

from django.contrib.postgres.fields import ArrayField
from django.db import models
from django.db.models.functions import Lower, Now

FIRST_EDITION = "FIRST_EDITION" in os.environ


class Author(models.Model):
    if FIRST_EDITION:
        id = models.AutoField(primary_key=True)
    name = models.CharField(max_length=40 if FIRST_EDITION else 80, unique=True)
    joined = models.DateTimeField(db_default=Now(), editable=False)

    def __str__(self) -> str:
        return str(self.name)


class Language(models.Model):
    code = models.CharField(max_length=2, primary_key=not FIRST_EDITION)


class Book(models.Model):
    title = models.TextField()
    author = models.ForeignKey(Author, models.CASCADE)
    readers = models.ManyToManyField("auth.User", blank=True)
    position = models.PositiveIntegerField()
    price = models.DecimalField(max_digits=8, decimal_places=2, default=0)
    published = models.DateTimeField(null=True, blank=True)
    details = models.JSONField(default=dict, blank=True)
    tags = ArrayField(models.TextField(), default=list, blank=True)
    if not FIRST_EDITION:
        sequel = models.OneToOneField("self", models.SET_NULL, null=True, blank=True)
        lent = models.BooleanField(default=False)

    class Meta:
        indexes = (models.Index(Lower("title"), name="book_title"),)
        constraints = (
            models.UniqueConstraint(
                fields=["position"], name="shelf", deferrable=models.Deferrable.DEFERRED
            ),
        )

    def __str__(self) -> str:
        return str(self.title)
