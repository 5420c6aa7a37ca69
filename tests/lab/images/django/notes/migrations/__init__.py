"""Django sees only the migrations that this release would ship."""

from notes import release

if release.HAS_STARS:
    __path__.append(f"{__path__[0]}/release_2")
if release.HAS_BAD_MIGRATION:
    __path__.append(f"{__path__[0]}/bad")
