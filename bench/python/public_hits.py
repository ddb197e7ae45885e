"""Rows like ClickBench's table hits: the page views that a web analytics service records.

A user makes visits, and a visit is a few views of one site, which is called a counter.
The shares and the counts of distinct values for each row follow the real 100 M rows.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import date

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from events_data import Numbers, fill
from public_draws import CYRILLIC, LATIN, Skewed, listed, where

BATCH = 250_000
COUNTERS, REGIONS = 6506, 9040
USERS, ADDRESSES, PHRASES = 0.176, 0.15, 0.105  # the size of each pool, for each row
PAGES = 0.28  # a site's pool, for each of its rows
FIRST_DAY, DAYS = (date(2013, 7, 2) - date(1970, 1, 1)).days, 30
DAY = 86_400
SITE = 1 << 32  # A page's number is its counter times this, plus its rank in the site.

# The values that ClickBench's queries look for
USER, COUNTER, COUNTER_DAY = 435090932899640449, 62, FIRST_DAY + 13
REFERER_HASH, URL_HASH = 3594120000172545465, 2868770270353813622
# That counter has 0.74 % of the real rows. With fewer rows than this, the largest OFFSET
# of a query would skip all its groups.
COUNTER_SHARE, COUNTER_ROWS = 0.0074, 110_000


@dataclass
class Views:
    """The numbers from which all columns derive, in the order of the table's rows."""

    counter: Numbers
    user: Numbers
    visit: Numbers
    time: Numbers  # seconds since 1970
    site_rows: Numbers


def user_ids(users: Numbers, seed: int) -> Numbers:
    """Return the UserID of some users."""
    return np.where(users == 0, USER, Skewed(users, seed + 1).signed(63) + 2**62)


def views(total: int, seed: int) -> Views:
    """Assign all rows to users, visits and sites. Sort them by counter, date and user."""
    count = max(int(total * USERS), 1)
    random = np.random.default_rng(seed)
    activity = random.lognormal(0, 1.6, count)
    sizes = 1 + random.multinomial(total - count, activity / activity.sum())
    user = np.repeat(np.arange(count), sizes)
    visits = user << 20 | random.integers(0, 1 + sizes[user] // 8)
    visit, habit = Skewed(visits, seed + 2), Skewed(user, seed + 3)
    weights = (np.arange(COUNTERS - 1) + 2.0) ** -1.25
    site = np.where(visit.chance(0.7), habit.among(weights), visit.among(weights))
    ids = random.choice(np.arange(COUNTER + 1, 262_000), COUNTERS - 1, replace=False)
    share = min(max(COUNTER_SHARE, COUNTER_ROWS / total), 0.25)
    watched = visit.chance(share)
    counter = np.where(watched, COUNTER, ids[site])
    day = np.where(watched, COUNTER_DAY, FIRST_DAY + visit.below(DAYS))
    second = (visit.below(DAY) + random.integers(0, 360, total)) % DAY
    order = np.lexsort((second, user_ids(user, seed), counter * 100_000 + day))
    columns = counter, user, visits, day * DAY + second, np.bincount(counter)[counter]
    return Views(*(column[order] for column in columns))


def texts(ids: Numbers, write: Callable[[Numbers], pa.Array]) -> pa.Array:
    """Write the text of each distinct id once. A negative id has the empty text."""
    distinct, positions = np.unique(ids, return_inverse=True)
    return where(distinct >= 0, write(distinct)).take(positions)


class Web:
    """The texts of sites, pages and searches, by their numbers."""

    def __init__(self, seed: int) -> None:
        self.seed = seed

    def host(self, sites: Numbers) -> pa.Array:
        """Return the scheme and the host of sites."""
        site = Skewed(sites, self.seed + 4)
        return fill(
            "http~://~~.~",
            where(site.chance(0.04), "s"),
            where(site.chance(0.3), "www."),
            site.text(LATIN, 1, 2, "-"),
            site.word("ru com ua net by kz org info"),
        )

    def url(self, pages: Numbers) -> pa.Array:
        """Return URLs. A site's pages share their sections and their parameters' names."""
        page, rank = Skewed(pages, self.seed + 5), pages % SITE
        site = Skewed(pages // SITE, self.seed + 6)
        section = Skewed(pages - rank + page.rank(40), self.seed + 7)
        query = fill(
            "?~=~&~=~&page=~~",
            site.text(LATIN, 1, 2, "_"),
            page.below(10**7),
            section.text(LATIN, 2, 6, "=0&"),
            page.text(LATIN, 1, 3, "%20"),
            page.rank(200),
            where(page.chance(0.3), fill("&sid=~", page.hex())),
        )
        path = fill(
            "~/~-~~~",
            section.text(LATIN, 1, 3, "/"),
            page.text(LATIN, 1, 5, "-"),
            page.below(10**6),
            where(page.chance(0.48), query),
            listed(
                page.rare(0.0003, 2) * (rank > 20), "&from=google &to=www.google.ru"
            ),
        )
        return fill("~/~", texts(pages // SITE, self.host), where(rank > 0, path))

    def title(self, titles: Numbers) -> pa.Array:
        """Return titles, which end with the name of their site."""
        title = Skewed(titles, self.seed + 8)
        site = Skewed(titles // SITE, self.seed + 9)
        mention = title.chance(0.001) & (titles % SITE > 5)
        return fill(
            "~~ - ~",
            pc.utf8_capitalize(title.text(CYRILLIC, 2, 9)),
            where(mention, " Google"),
            pc.utf8_capitalize(site.text(CYRILLIC, 1, 4)),
        )

    def phrase(self, phrases: Numbers) -> pa.Array:
        """Return search phrases."""
        return Skewed(phrases, self.seed + 10).text(CYRILLIC, 2, 7)

    def search(self, phrases: Numbers) -> pa.Array:
        """Return the URLs of search results."""
        search = Skewed(phrases, self.seed + 11)
        return fill(
            "http://~/search?text=~&lr=~",
            search.word("poisk.example.ru www.find.example.com go.example.ua"),
            search.text(LATIN, 2, 9, "%20"),
            search.rank(REGIONS),
        )


def batch(all_views: Views, start: int, seed: int) -> pa.Table:
    """Return the rows from a position on."""
    total, part = len(all_views.user), slice(start, start + BATCH)
    counter, time = all_views.counter[part], all_views.time[part]
    users, pool = all_views.user[part], all_views.site_rows[part] * PAGES
    size, web = len(counter), Web(seed)
    row = Skewed(np.arange(start, start + size), seed + 12)
    user, site = Skewed(users, seed + 13), Skewed(counter, seed + 14)
    visit = Skewed(all_views.visit[part], seed + 15)

    watched = counter == COUNTER
    front = watched & row.chance(0.14)
    rank = np.where(front, 0, row.rank(pool))
    pages = counter * SITE + rank
    page = Skewed(pages, seed + 16)
    titles = np.where(page.chance(0.15), -1, counter * SITE + rank // 3)
    searched = row.chance(0.132)
    phrases = np.where(searched, row.power(total * PHRASES, 2.7), -1)
    source = np.where(searched, 3, np.array([0, -1, 1, 6])[row.among([19, 50, 16, 2])])
    outside = (10**6 + visit.rank(total // 40)) * SITE + visit.rank(8)
    referers = np.where(source == -1, counter * SITE + row.rank(pool / 3), outside)
    referers[(source == 0) | searched] = -1
    referer = Skewed(np.where(searched, phrases, referers), seed + 17)
    referer_url = pc.if_else(
        searched, texts(phrases, web.search), texts(referers, web.url)
    )
    address = Skewed(user.power(total * ADDRESSES, 1.8), seed + 18)
    ip = address.signed(32)
    regions = (np.arange(REGIONS) + 1.0) ** -1.15
    screen = user.rank(12)
    width = np.array(
        [1368, 1638, 1996, 1087, 1750, 1917, 1509, 1828, 582, 339, 2038, 0]
    )
    height = np.array([554, 1658, 1781, 938, 653, 879, 770, 1010, 732, 555, 1262, 0])
    resized = np.where(watched, row.below(300 * 300), visit.rare(0.4, 300 * 300))
    mobile = user.rare(0.056, 160)
    model = np.where(user.chance(0.88), np.sign(mobile), mobile)
    silverlight, flash = user.chance(0.4), user.chance(0.87)
    timed = row.chance(0.25)
    campaign, openstat = visit.rare(0.008, 3000), visit.rare(0.004, 3000)
    zone = user.choice(240, 180, 360, 120, 420, 300, 480, -1)

    def i16(numbers: Numbers) -> pa.Array:
        return pa.array(np.broadcast_to(numbers, size).astype(np.int16))

    def i32(numbers: Numbers) -> pa.Array:
        return pa.array(np.broadcast_to(numbers, size).astype(np.int32))

    def moment(seconds: Numbers) -> pa.Array:
        return pa.array(seconds * 10**6, pa.timestamp("us"))

    def label(ranks: Numbers, salt: int) -> pa.Array:
        return texts(ranks - 1, lambda ids: Skewed(ids, salt).text(LATIN, 1, 2, "_"))

    columns = {
        "WatchID": (row.bits() >> np.uint64(2)).view(np.int64) | 1 << 62,
        "JavaEnable": i16(user.chance(0.7)),
        "Title": texts(titles, web.title),
        "GoodEvent": i16(1),
        "EventTime": moment(time),
        "EventDate": i32(time // DAY).cast(pa.date32()),
        "CounterID": i32(counter),
        "ClientIP": i32(ip),
        "RegionID": i32((229 + 7919 * address.among(regions)) % 131_071),
        "UserID": user_ids(users, seed),
        "CounterClass": i16(site.chance(0.1)),
        "OS": i16(2 + user.rank(6) * 7 + user.rare(0.1, 50)),
        "UserAgent": i16(2 + user.rank(5) + user.rare(0.1, 70)),
        "URL": texts(np.where(row.chance(0.0007), -1, pages), web.url),
        "Referer": referer_url,
        "IsRefresh": i16(row.chance(0.07)),
        "RefererCategoryID": i16(referer.rare(0.7, 400) * 37),
        "RefererRegionID": i32(referer.rare(0.7, 300) * 3),
        "URLCategoryID": i16(site.rare(0.7, 400) * 37),
        "URLRegionID": i32(site.rare(0.7, 300) * 3),
        "ResolutionWidth": i16(width[screen] + user.rare(0.05, 600)),
        "ResolutionHeight": i16(height[screen] + user.rare(0.05, 600)),
        "ResolutionDepth": i16(user.choice(37, 23, 37, 16)),
        "FlashMajor": i16(flash * (15 - user.rare(0.1, 6))),
        "FlashMinor": i16(flash * user.choice(7, 8, 2, 6, 1, 4, 3, 5)),
        "FlashMinor2": listed(flash * user.choice(1, 2, 3, 4), "700 800 202 602.180"),
        "NetMajor": i16(user.rare(0.1, 4)),
        "NetMinor": i16(user.rare(0.1, 5)),
        "UserAgentMajor": i16(30 - user.rank(30)),
        "UserAgentMinor": user.word("D0 sO nA fi Tt 1c 64 a7"),
        "CookieEnable": i16(user.chance(0.999)),
        "JavascriptEnable": i16(user.chance(0.999)),
        "IsMobile": i16(mobile > 0),
        "MobilePhone": i16(mobile),
        "MobilePhoneModel": label(model, 1),
        "Params": label(row.rare(0.001, 1000), 2),
        "IPNetworkID": i32(address.power(400_000, 3) * 11),
        "TraficSourceID": i16(source),
        "SearchEngineID": i16(searched * (2 + row.rank(2) + row.rare(0.08, 90))),
        "SearchPhrase": texts(phrases, web.phrase),
        "AdvEngineID": i16(row.rare(0.0063, 18) * 2),
        "IsArtifical": i16(row.chance(0.06)),
        "WindowClientWidth": i16(np.maximum(width[screen] - resized % 300, 0)),
        "WindowClientHeight": i16(np.maximum(height[screen] - resized // 300, 0)),
        "ClientTimeZone": i16(zone),
        "ClientEventTime": moment(time + zone * 60 + user.rare(0.5, 10_000)),
        "SilverlightVersion1": i16(silverlight * user.choice(4, 5, 3)),
        "SilverlightVersion2": i16(silverlight * user.choice(1, 0)),
        "SilverlightVersion3": i32(silverlight * user.choice(16561, 19069, 22557)),
        "SilverlightVersion4": i16(0),
        "PageCharset": site.word("utf-8 windows-1251;charset windows koi8-r"),
        "CodeVersion": i32(site.choice(1601, 1, 1600, 291)),
        "IsLink": i16(row.chance(0.07) & (watched | site.chance(0.2))),
        "IsDownload": i16(row.chance(0.001)),
        "IsNotBounce": i16(row.chance(0.03)),
        "FUniqID": flash * (user.signed(63) | 1 << 62) & ~(-1 << 63),
        "OriginalURL": texts(np.where(site.chance(0.2), pages, -1), web.url),
        "HID": i32(row.below(1 << 30)),
        "IsOldCounter": i16(site.chance(0.001)),
        "IsEvent": i16(row.chance(0.001)),
        "IsParameter": i16(0),
        "DontCountHits": i16(row.chance(0.05)),
        "WithHash": i16(page.chance(0.005)),
        "HitColor": visit.word("5 g 5 5 S D"),
        "LocalEventTime": moment(time + zone * 60),
        "Age": i16(user.choice(0, 31, 22, 26, 50, 16)),
        "Sex": i16(user.rank(3)),
        "Income": i16(user.choice(0, 2, 3, 1)),
        "Interests": i16(user.rare(0.5, 30_000)),
        "Robotness": i16(user.rare(0.1, 250)),
        "RemoteIP": i32(np.where(user.chance(0.9), ip, user.signed(32))),
        "WindowName": i32(visit.rare(0.15, 60_000) - 1),
        "OpenerName": i32(visit.rare(0.01, 60_000) - 1),
        "HistoryLength": i16(row.rare(0.3, 50) - 1),
        "BrowserLanguage": listed(1 + user.rare(0.1, 5), "S0 h1 vG tH Ne pl"),
        "BrowserCountry": listed(1 + user.rare(0.3, 5), "h1 Nf 4Q Pj vv ba"),
        "SocialNetwork": listed(np.zeros(size, np.int64), ""),
        "SocialAction": listed(np.zeros(size, np.int64), ""),
        "HTTPError": i16(0),
        "SendTiming": i32(row.rare(0.03, 5000)),
        "DNSTiming": i32(timed * row.rare(0.2, 2000)),
        "ConnectTiming": i32(timed * row.rare(0.5, 2000)),
        "ResponseStartTiming": i32(timed * row.rank(5000)),
        "ResponseEndTiming": i32(timed * row.rank(3000)),
        "FetchTiming": i32(timed * row.rank(2000)),
        "SocialSourceNetworkID": i16(visit.rare(0.005, 10)),
        "SocialSourcePage": texts(visit.rare(0.002, 5000) - 1, web.url),
        "ParamPrice": row.rare(0.0001, 100_000),
        "ParamOrderID": label(row.rare(0.0001, 100_000), 3),
        "ParamCurrency": listed(np.ones(size, np.int64), "NH"),
        "ParamCurrencyID": i16(0),
        "OpenstatServiceName": label(np.minimum(openstat, 5), 4),
        "OpenstatCampaignID": label(openstat // 4, 5),
        "OpenstatAdID": label(openstat, 6),
        "OpenstatSourceID": label(openstat % 50, 7),
        "UTMSource": label(campaign % 100, 8),
        "UTMMedium": label(campaign % 10, 9),
        "UTMCampaign": label(campaign, 10),
        "UTMContent": label(campaign // 8, 11),
        "UTMTerm": label(campaign // 4, 12),
        "FromTag": label(visit.rare(0.004, 200), 13),
        "HasGCLID": i16(visit.chance(0.002)),
        "RefererHash": np.where(
            watched & (source == -1) & (referers % SITE < 12),
            REFERER_HASH,
            referer.signed(64),
        ),
        "URLHash": np.where(pages == COUNTER * SITE, URL_HASH, page.signed(64)),
        "CLID": i32(visit.rare(0.01, 3000)),
    }
    schema = [pa.field(k, pa.array(v[:0]).type, False) for k, v in columns.items()]
    return pa.table(columns, pa.schema(schema))


def hits(total: int, seed: int) -> Iterator[pa.Table]:
    """Generate the table in batches."""
    all_views = views(total, seed)
    for start in range(0, total, BATCH):
        yield batch(all_views, start, seed)
