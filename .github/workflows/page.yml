# Publishes the explorer, and the guide below it in book/, with GitHub Pages. It needs two settings of the repository:
# Pages > Source "GitHub Actions", and the variable PUBLISH_PAGE with the value true.
name: page

on:
  push:
    branches: [main]

permissions:
  contents: read
  pages: write
  id-token: write

concurrency:
  group: page

jobs:
  publish:
    if: vars.PUBLISH_PAGE == 'true'
    runs-on: ubuntu-latest
    timeout-minutes: 20
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - uses: actions/checkout@v6
      - name: Install the Rust toolchain
        run: |
          rustup toolchain install 1.100 --profile minimal --target wasm32-wasip1
          rustup override set 1.100
      - name: Build the page
        run: cargo xtask page
      - name: Build the book
        run: cargo xtask book
      - uses: actions/upload-pages-artifact@v5
        with:
          path: target/page
      - id: deploy
        uses: actions/deploy-pages@v5
