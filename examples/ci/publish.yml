# A GitHub Actions workflow that publishes a site on every push.  Copy it to .github/workflows/.
# Set the variables PINFOLD_SERVER and PINFOLD_TARBALL, the URL at which you keep the tarball of `make dist`.
# Set the secret PINFOLD_KEY to a key with the scope write.
name: Publish
on:
  push:
    branches: [main]
concurrency: publish
permissions:
  contents: read
jobs:
  publish:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
      - name: Build the site into dist
        run: npm ci && npm run build
      - name: Install Pinfold
        env:
          PINFOLD_TARBALL: ${{ vars.PINFOLD_TARBALL }}
        run: |
          mkdir -p "$RUNNER_TEMP/pinfold"
          curl -fsSL "$PINFOLD_TARBALL" | tar -xz --strip-components=1 -C "$RUNNER_TEMP/pinfold"
      - name: Publish
        env:
          PINFOLD_SERVER: ${{ vars.PINFOLD_SERVER }}
          PINFOLD_KEY: ${{ secrets.PINFOLD_KEY }}
        run: |
          "$RUNNER_TEMP/pinfold/bin/pinfold" publish dist --name site --meta "commit=$GITHUB_SHA"
