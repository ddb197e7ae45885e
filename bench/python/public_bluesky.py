"""Documents like JSONBench's: the events of the social network Bluesky, in time order.

The shares of the collections and of their deletions, and the users for each event,
follow JSONBench's published results for its first million documents.
"""

from collections.abc import Callable, Iterator
from datetime import UTC, datetime

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from events_data import Numbers, fill
from public_draws import LATIN, Skewed, where

BATCH = 250_000
START = int(datetime(2024, 11, 21, 16, 25, tzinfo=UTC).timestamp()) * 10**6
STEP = 813  # microseconds between two events


class Events:
    """The parts of some events' documents."""

    def __init__(self, rows: Numbers, total: int, seed: int, skew: float) -> None:
        self.row, self.seed = Skewed(rows, seed), seed
        self.users = 160_000 * (total / 1e6) ** 0.6  # In a longer time, users return.
        self.time = START + rows * STEP + self.row.below(STEP)
        self.did = self.user(self.row.power(self.users, skew))

    def user(self, users: Numbers) -> pa.Array:
        """Return the identifiers of users."""
        return fill("did:plc:~", Skewed(users, self.seed + 1).base32(24))

    def created(self) -> pa.Array:
        """Return the time on the client's clock."""
        millis = self.time // 1000 - self.row.rank(5000)
        text = pa.array(millis, pa.timestamp("ms")).cast(pa.string())
        return fill("~Z", pc.replace_substring(text, " ", "T"))

    def link(self) -> pa.Array:
        """Return references to posts, of which a few are popular."""
        post = Skewed(self.row.power(3 * self.users, 3), self.seed + 2)
        return fill(
            '{"cid":"bafyrei~","uri":"at://~/app.bsky.feed.post/3lb~"}',
            post.base32(52),
            self.user(post.power(self.users, 3)),
            post.base32(10),
        )

    def about_post(self) -> pa.Array:
        """Return the fields of a like or a repost."""
        return fill('"subject":~', self.link())

    def about_user(self) -> pa.Array:
        """Return the fields of a record whose subject is a user."""
        return fill('"subject":"~"', self.user(self.row.power(5 * self.users, 3)))

    def described(self) -> pa.Array:
        """Return the fields of a profile or a list."""
        name, text = self.row.text(LATIN, 1, 3), self.row.text(LATIN, 0, 25)
        return fill('"description":"~","displayName":"~"', text, name)

    def post(self) -> pa.Array:
        """Return the fields of a post, which may have an image, a tag and a parent."""
        row = self.row
        image = fill(
            '"embed":{"$type":"app.bsky.embed.images","images":[{"alt":"~",'
            '"aspectRatio":{"height":~,"width":~},"image":{"$type":"blob",'
            '"ref":{"$link":"bafkrei~"},"mimeType":"image/jpeg","size":~}}]},',
            row.text(LATIN, 0, 3),
            2000 - row.rank(1800),
            2000 - row.rank(1800),
            row.base32(52),
            row.below(10**6),
        )
        tag = fill(
            '"facets":[{"features":[{"$type":"app.bsky.richtext.facet#tag","tag":"~"}],'
            '"index":{"byteEnd":~,"byteStart":~}}],',
            row.text(LATIN, 1, 1),
            100 + row.below(100),
            row.below(100),
        )
        reply = fill('"reply":{"parent":~,"root":~},', self.link(), self.link())
        return fill(
            '~~"langs":["~"],~"text":"~~"',
            where(row.chance(0.22), image),
            where(row.chance(0.1), tag),
            row.word("en en en ja pt es de fr"),
            where(row.chance(0.45), reply),
            row.text(LATIN, 1, 26),
            where(row.chance(0.2), '\\n\\"é\\" 🦋'),
        )

    def commit(self, collection: str, fields: pa.Array, deletions: float) -> pa.Array:
        """Return the documents of changes to a collection."""
        row = self.row
        record = fill(
            f',"record":{{"$type":"{collection}","createdAt":"~",~}},"cid":"bafyrei~"',
            self.created(),
            fields,
            row.base32(52),
        )
        creates = ~row.chance(deletions)
        other = "update" if collection.endswith("profile") else "delete"
        return fill(
            '{"did":"~","time_us":~,"kind":"commit","commit":{"rev":"3lbh~",'
            f'"operation":"~","collection":"{collection}","rkey":"3lbh~"~}}}}',
            self.did,
            self.time,
            row.base32(9),
            pc.if_else(creates, "create", other),
            row.base32(9),
            where(creates | (other == "update"), record),
        )

    def account(self) -> pa.Array:
        """Return the documents of changes to an account, which have no collection."""
        is_identity = self.row.chance(0.5)
        kind = pc.if_else(is_identity, "identity", "account")
        handle = fill('"handle":"~.bsky.social"', self.row.text(LATIN, 1, 2, ""))
        return fill(
            '{"did":"~","time_us":~,"kind":"~","~":{"did":"~",~,"seq":~,"time":"~"}}',
            self.did,
            self.time,
            kind,
            kind,
            self.did,
            pc.if_else(is_identity, handle, '"active":true'),
            self.time // STEP % 2**32,
            self.created(),
        )


# For each collection: its events in a million, the share of those that create nothing,
# the skew of its users, and its fields
COLLECTIONS: dict[str, tuple[int, float, float, Callable[[Events], pa.Array]]] = {
    "app.bsky.feed.like": (449_000, 0.01, 3.5, Events.about_post),
    "app.bsky.graph.follow": (360_000, 0.06, 8, Events.about_user),
    "app.bsky.feed.post": (91_000, 0.044, 2.7, Events.post),
    "app.bsky.feed.repost": (58_500, 0.026, 4.5, Events.about_post),
    "app.bsky.graph.block": (14_000, 0.014, 7, Events.about_user),
    "app.bsky.actor.profile": (11_800, 0.55, 1, Events.described),
    "app.bsky.graph.listitem": (8100, 0.066, 30, Events.about_user),
    "app.bsky.graph.listblock": (900, 0.04, 9, Events.about_user),
    "app.bsky.graph.starterpack": (400, 0.74, 1, Events.described),
    "app.bsky.graph.list": (360, 0.27, 3, Events.described),
    "app.bsky.feed.threadgate": (260, 0.1, 3, Events.about_post),
    "app.bsky.feed.postgate": (100, 0.03, 3, Events.about_post),
    "app.bsky.feed.generator": (70, 0.86, 1, Events.described),
    "app.bsky.labeler.service": (4, 1, 1, Events.described),
}
ACCOUNTS = 5300  # events in a million


def bluesky(total: int, seed: int) -> Iterator[pa.Table]:
    """Generate the documents in batches, as text."""
    shares = [ACCOUNTS, *(share for share, *_ in COLLECTIONS.values())]
    for start in range(0, total, BATCH):
        rows = np.arange(start, min(start + BATCH, total))
        kinds = Skewed(rows, seed + 3).among(shares)
        parts = [Events(rows[kinds == 0], total, seed, 1).account()]
        for kind, name in enumerate(COLLECTIONS, 1):
            _, deletions, skew, fields = COLLECTIONS[name]
            events = Events(rows[kinds == kind], total, seed, skew)
            parts.append(events.commit(name, fields(events), deletions))
        by_kind = np.argsort(kinds, kind="stable")
        yield pa.table({"data": pa.concat_arrays(parts).take(np.argsort(by_kind))})
