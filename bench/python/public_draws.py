"""Skewed numbers and made-up words for the generators of make bench-public."""

from collections.abc import Sequence
from functools import cache

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from events_data import Draws, Numbers

# The consonants and the vowels of each script, the most common first
LATIN = ("tnrslkmdpvcbghfzwjx", "aoeiuy")
CYRILLIC = ("нтсрвлкмдпзбгчхжшцщф", "оеаиуяыюэ")
VOCABULARY = 50_000
BASE32 = b"abcdefghijklmnopqrstuvwxyz234567"


class Skewed(Draws):
    """Draws for columns of real data, in which a few values are far more common."""

    def rank(self, count: Numbers) -> Numbers:
        """Draw integers from 0 by about Zipf's law. count may differ between entities."""
        return ((count + 1.0) ** self.fraction()).astype(np.int64) - 1

    def power(self, count: Numbers, exponent: float) -> Numbers:
        """Draw integers from 0. An exponent of 1 is even, and a higher one favours 0."""
        return (self.fraction() ** exponent * count).astype(np.int64)

    def chance(self, share: float) -> Numbers:
        """Draw truth values."""
        return self.fraction() < share

    def rare(self, share: float, count: int) -> Numbers:
        """Draw a rank from 1 for a share of the entities, and 0 for the others."""
        fraction = self.fraction()
        chosen = np.flatnonzero(fraction < share)
        ranks = np.zeros(len(fraction), np.int64)
        ranks[chosen] = (count + 1.0) ** (fraction[chosen] / share)
        return ranks

    def among(self, shares: Sequence[float]) -> Numbers:
        """Draw positions in a list of shares."""
        bounds = np.cumsum(shares)
        return np.searchsorted(bounds, self.fraction() * bounds[-1])

    def choice(self, *values: int) -> Numbers:
        """Draw one of some numbers, the first most often."""
        return np.array(values)[self.rank(len(values))]

    def signed(self, bits: int) -> Numbers:
        """Draw evenly among the signed integers of that width."""
        return self.bits().view(np.int64) >> (64 - bits)

    def text(
        self, script: tuple[str, str], least: int, most: int, separator: str = " "
    ) -> pa.Array:
        """Draw texts of between least and most words."""
        counts = least + self.below(most - least + 1)
        offsets = np.concatenate([[0], np.cumsum(counts)])
        places = np.arange(offsets[-1]) - np.repeat(offsets[:-1], counts)
        word = Skewed(np.repeat(self.bits(), counts) + places.astype(np.uint64), 0)
        words = vocabulary(script).take(word.power(VOCABULARY, 4))
        lists = pa.ListArray.from_arrays(offsets.astype(np.int32), words)
        return pc.binary_join(lists, separator)

    def base32(self, length: int) -> pa.Array:
        """Draw random letters and digits."""
        draws = np.column_stack([self.bits() for _ in range(0, length, 8)])
        letters = np.frombuffer(BASE32, np.uint8)[draws.view(np.uint8)[:, :length] & 31]
        buffers = [None, pa.py_buffer(letters.tobytes())]
        fixed = pa.Array.from_buffers(pa.binary(length), len(self.state), buffers)
        return fixed.cast(pa.string())


@cache
def vocabulary(script: tuple[str, str]) -> pa.Array:
    """Return words of one to four syllables. The first ones are short."""
    consonants, vowels = (pa.array(list(letters)) for letters in script)
    positions = np.arange(VOCABULARY)
    word = Skewed(positions, 0)
    syllables = 1 + (positions > 5) + word.below(2) + word.below(2) * (positions > 200)
    parts = []
    for n in range(4):
        for letters in (consonants, vowels):
            drawn = letters.take(word.power(len(letters), 1.7))
            parts.append(where(n < syllables, drawn))
    ending = where(word.chance(0.5), consonants.take(word.rank(len(consonants))))
    return pc.binary_join_element_wise(*parts, ending, "")


def where(condition: Numbers, texts: pa.Array | str) -> pa.Array:
    """Return texts where a condition holds, and empty texts elsewhere."""
    return pc.if_else(condition, texts, "")


def listed(positions: Numbers, words: str) -> pa.Array:
    """Return words by their positions from 1, and the empty text for 0."""
    return pa.array(["", *words.split()]).take(positions)
