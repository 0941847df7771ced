/** Maps the repository's files to the site's pages. A file's path starts with `/`, the root of the repository. */

/** The target of a link in the file `from`, unless it is that file itself or another site. */
export const targetOf = (href: string, from: string): { readonly file: string; readonly hash: string } | undefined => {
  const { hash, pathname, protocol } = new URL(href, `file://${from}`)
  return protocol !== "file:" || href.startsWith("#") ? undefined : { file: pathname.replace(/\/$/, ""), hash }
}

/** The page that shows a file. VitePress would strip `.html` from a link to it. */
export const pageOf = (file: string): string => {
  if (file === "/CHANGELOG.md") return "/changelog.md"
  if (file === "/docs/guide/README.md") return "/guide/"
  return /^\/docs(\/.*\.md)$/.exec(file)?.[1] ?? `/source${file.replace(/\.md$/, "").replace(/\.html$/, "-html")}.md`
}

/** The file that a page's links are relative to. */
export const baseOf = (page: string): string =>
  page === "/changelog.md" ? "/CHANGELOG.md" : /^\/source(\/.*)/.exec(page)?.[1] ?? `/docs${page}`
