#!/bin/sh
# Builds the manual as a site with search, in target/docs/site: `make docs`.
set -eu
cd "$(dirname "$0")/.."
if ! command -v mdbook >/dev/null 2>&1; then
    echo "mdbook is not installed, so the site cannot be built: cargo install --locked mdbook" >&2
    echo "The same pages can be read without it, beginning with docs/README.md." >&2
    exit 1
fi
book=${CARGO_TARGET_DIR:-target}/docs
rm -rf "$book"
mkdir -p "$book"
cp -R docs "$book/pages"
mv "$book/pages/book.toml" "$book"

# mdBook reads only one folder, so two pages move into it, and the links from and to them lose a level.
for page in CONTRIBUTING.md CHANGELOG.md; do
    sed 's|](docs/|](|g' "$page" >"$book/pages/$page"
done
find "$book/pages" -name '*.md' -exec sed -i -E 's#\.\./(CONTRIBUTING|CHANGELOG)\.md#\1.md#g' {} +

mdbook build "$book"
echo "$book/site/index.html"
