"""The Ibis backend. Ibis finds it by its entry point, as ibis.skein."""

from .backend import Backend

__all__ = ["Backend"]
