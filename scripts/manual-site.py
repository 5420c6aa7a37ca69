#!/usr/bin/python3
"""manual-site.py FOLDER: builds the manual with mdBook into that folder. The chapters follow docs/index.md."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
ROOT_PAGES = [page.name for page in ROOT.glob("*.md")]
TEST_PAGES = sorted(f"tests/{page.name}" for page in ROOT.glob("tests/*.md") if page.name != "README.md")
# The pages keep their paths, so that their links work in the site as they do in the checkout.
SOURCES = ["docs", "images", "LICENSE", "tests/README.md", "tests/suites.yaml", *ROOT_PAGES, *TEST_PAGES]
# The default preprocessors would rename each README, and expand the braces of templates.
SETTINGS = """
book = { title = "Windlass", language = "en" }
build = { create-missing = false, use-default-preprocessors = false }

[output.html]
no-section-label = true
smart-punctuation = false
fold.enable = true
print.enable = false
"""


def chapter(source: Path, page: str, indent: str = "") -> str:
    title = (source / page).read_text().partition("\n")[0].removeprefix("# ")
    return f"{indent}- [{title}]({page})\n"


def folder_chapters(source: Path, folder: str) -> str:
    """Also writes the page that a link to the folder leads to."""
    pages = sorted(page.name for page in (source / folder).glob("*.md"))
    links = "".join(chapter(source / folder, page) for page in pages)
    (source / folder / "index.md").write_text(f"# {Path(folder).name.capitalize()}\n\n{links}")
    return chapter(source, f"{folder}/index.md") + "".join(chapter(source, f"{folder}/{page}", "  ") for page in pages)


def summary(source: Path) -> str:
    """A page stands where the index first links to the whole of it."""
    text, listed = "[Overview](README.md)\n[All pages](docs/index.md)\n", set()
    for part, link in re.findall(r"^## (.+)|\]\(([^)#]+)\)", (source / "docs/index.md").read_text(), re.MULTILINE):
        if part:
            text += f"\n# {part}\n\n"
        elif (page := os.path.normpath(f"docs/{link}")) not in listed:
            listed.add(page)
            text += folder_chapters(source, page) if (source / page).is_dir() else chapter(source, page)
    return text + chapter(source, "tests/README.md") + "".join(chapter(source, page, "  ") for page in TEST_PAGES)


def main(site: Path) -> None:
    with tempfile.TemporaryDirectory() as book:
        source = Path(book, "src")
        source.mkdir()
        subprocess.run(["cp", "--recursive", "--dereference", "--parents", *SOURCES, source], cwd=ROOT, check=True)
        (source / "SUMMARY.md").write_text(summary(source))
        Path(book, "book.toml").write_text(SETTINGS)
        mdbook = shutil.which("mdbook") or sys.exit("mdbook is not in PATH: run `make docs`, which installs it")
        subprocess.run([mdbook, "build", "--dest-dir", site, book], check=True)
    print(f"Open {site}/index.html")


main(Path(sys.argv[1]).resolve())
