/** The documentation site: the pages in `docs`, without `docs/internals`, with local search. */
import { globSync, readFileSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { type DefaultTheme, defineConfig, type MarkdownRenderer } from "vitepress"

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url))

/** The guide's sidebar mirrors its README: each `##` heading is a section, and each list item is a page. */
const guideSidebar = (): Array<DefaultTheme.SidebarItem> =>
  readFileSync(pathOf("../../docs/guide/README.md"), "utf8").split(/^## /m).slice(1).map((section) => ({
    text: section.slice(0, section.indexOf("\n")),
    items: [...section.matchAll(/^- \[(.+?)\]\((\..+?)\.md\)/gm)].map(([, text = "", page = ""]) => ({
      text,
      link: new URL(page, "file:///guide/").pathname
    }))
  }))

/** One section per package, the core first. */
const apiSidebar = (): Array<DefaultTheme.SidebarItem> => {
  const pages = globSync("**/*.md", { cwd: pathOf("../../docs/api") })
    .map((page) => page.replaceAll("\\", "/"))
    .filter((page) => !/namespaces|^index/.test(page))
    .sort()
  return [...Map.groupBy(pages, (page) => /^(@[\w-]+\/)?[\w-]+/.exec(page)?.[0] ?? page)]
    .map(([text, modules]) => ({
      text,
      collapsed: text !== "effect-raft",
      items: modules.map((page) => ({
        text: page.replace(/^.*\/(?!index)|(\/index)?\.md$/g, ""),
        link: `/api/${page}`
      }))
    }))
    .sort((a, b) => Number(a.collapsed) - Number(b.collapsed))
}

/** The page that shows a file of the repository, if the site has one. */
const pageOf = (file: string): string | undefined => {
  if (file === "/CHANGELOG.md") return "/changelog.md"
  if (file === "/docs/guide/README.md") return "/guide/"
  return /^\/docs(\/(?!internals).*\.md)$/.exec(file)?.[1]
}

/**
 * Rewrites links to files that are not on the site: sources, examples and internals. They point into
 * `REPOSITORY_URL`, such as `https://host/owner/effect-raft/blob/main`, or become plain text if it is not set.
 */
const linkToRepository = (markdown: MarkdownRenderer): void => {
  const repository = process.env["REPOSITORY_URL"]
  markdown.core.ruler.push("repository", ({ env, tokens }) => {
    // This page includes the changelog, whose links are relative to the repository's root.
    const source = env.relativePath === "changelog.md" ? "CHANGELOG.md" : `docs/${env.relativePath}`
    const inline = tokens.flatMap(({ children }) => children ?? [])
    for (const [index, link] of inline.entries()) {
      if (link.type !== "link_open") continue
      const href = link.attrGet("href") ?? ""
      const { hash, pathname, protocol } = new URL(href, `file:///${source}`)
      if (protocol !== "file:" || href.startsWith("#")) continue
      const page = pageOf(pathname)
      if (page !== undefined) link.attrSet("href", page + hash)
      else if (repository !== undefined) link.attrSet("href", repository + pathname + hash)
      else {
        const close = inline.slice(index).find(({ type }) => type === "link_close")
        for (const token of close === undefined ? [] : [link, close]) token.type = "text"
      }
    }
  })
}

/** A heading's anchor as on GitHub, so that one link works in both places. */
const slugify = (heading: string): string =>
  heading.toLowerCase().replaceAll(/[^\p{L}\p{N}_\- ]/gu, "").replaceAll(" ", "-")

export default defineConfig({
  title: "effect-raft",
  description: "Embedded Raft consensus for Effect",
  srcDir: "../docs",
  srcExclude: ["internals/**"],
  rewrites: { "guide/README.md": "guide/index.md" },
  vite: {
    // The largest chunk is the search index, which loads on demand.
    build: { chunkSizeWarningLimit: 4000 },
    // The pages are outside this folder, so they cannot resolve packages in its node_modules.
    resolve: { alias: [{ find: /^vue(\/server-renderer)?$/, replacement: `${pathOf("../node_modules")}/vue$1` }] }
  },
  markdown: { config: linkToRepository, anchor: { slugify } },
  themeConfig: {
    search: { provider: "local" },
    outline: [2, 3],
    nav: [
      { text: "Guide", link: "/guide/" },
      { text: "API", link: "/api/" },
      { text: "Performance", link: "/performance" },
      { text: "Evidence", link: "/evidence" },
      { text: "Changelog", link: "/changelog" }
    ],
    sidebar: { "/guide/": guideSidebar(), "/api/": apiSidebar() }
  }
})
