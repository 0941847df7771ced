/** The documentation site: the pages in `docs`, with local search. */
import { posix } from "node:path"
import { fileURLToPath } from "node:url"
import { defineConfig, type MarkdownRenderer } from "vitepress"
import { apiSidebar } from "../apiNavigation.ts"
import { linkApiNames } from "../guideLinks.ts"
import { guideSidebar } from "../guideNavigation.ts"
import { baseOf, pageOf, targetOf } from "../links.ts"
import { miniSearch } from "../search.ts"
import { labelCells, tableStyle } from "../tables.ts"

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url))

/** Points links at the pages that show their files, and images at the files themselves. */
const rewriteLinks = (markdown: MarkdownRenderer): void => {
  markdown.core.ruler.push("links", ({ env, tokens }) => {
    const page = `/${env.relativePath}`
    for (const token of tokens.flatMap(({ children }) => children ?? [])) {
      const href = token.attrGet("href") ?? token.attrGet("src")
      const target = href === null ? undefined : targetOf(href, baseOf(page))
      if (target === undefined) continue
      if (token.type === "image") token.attrSet("src", posix.relative(posix.dirname(`/docs${page}`), target.file))
      else token.attrSet("href", pageOf(target.file) + target.hash)
    }
  })
}

/** The highlighted code blocks. VitePress renders each page a second time for its search index. */
const highlighted = new Map<string, string>()

const cacheHighlighting = ({ options }: MarkdownRenderer): void => {
  const { highlight } = options
  if (!highlight) return
  options.highlight = (...block) => {
    const key = JSON.stringify(block)
    const html = highlighted.get(key) ?? highlight(...block)
    highlighted.set(key, html)
    return html
  }
}

/** A heading's anchor as on GitHub, so that one link works in both places. */
const slugify = (heading: string): string =>
  heading.toLowerCase().replaceAll(/[^\p{L}\p{N}_\- ]/gu, "").replaceAll(" ", "-")

export default defineConfig({
  title: "effect-raft",
  description: "Embedded Raft consensus for Effect",
  head: [["style", {}, tableStyle]],
  srcDir: "../docs",
  rewrites: { "guide/README.md": "guide/index.md" },
  // The examples link to the pages that they serve.
  ignoreDeadLinks: "localhostLinks",
  vite: {
    publicDir: pathOf("../../docs/monitoring"),
    // The largest chunk is the search index, which loads on demand.
    build: { chunkSizeWarningLimit: 4000 },
    // The pages are outside this folder, so they cannot resolve packages in its node_modules.
    resolve: { alias: [{ find: /^vue(\/server-renderer)?$/, replacement: `${pathOf("../node_modules")}/vue$1` }] }
  },
  markdown: {
    preConfig: cacheHighlighting,
    config: (markdown) => void markdown.use(rewriteLinks).use(linkApiNames).use(labelCells),
    anchor: { slugify }
  },
  themeConfig: {
    search: { provider: "local", options: { miniSearch } },
    outline: [2, 3],
    nav: [
      { text: "Guide", link: "/guide/" },
      { text: "API", link: "/api/" },
      { text: "Performance", link: "/performance" },
      { text: "Evidence", link: "/evidence" },
      { text: "Changelog", link: "/changelog" }
    ],
    sidebar: { "/guide/": [{ text: "Guide", link: "/guide/" }, ...guideSidebar()], "/api/": apiSidebar() }
  }
})
