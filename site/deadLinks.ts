/** Fails if a link in the built site misses its file or its anchor. VitePress checks only that linked pages exist. */
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"

const origin = "https://site.invalid"

/** The values of an attribute in the tags that match a pattern. Text and code have their `<` escaped. */
const valuesOf = (html: string, tag: string, attribute: string): ReadonlyArray<string> =>
  [...html.matchAll(new RegExp(`<${tag}(?: [^>]*?)? ${attribute}="([^"]*)"`, "g"))].map(([, value = ""]) => value)

/** Lists each dead link as `page: link`. `files` maps each path, from `/`, to its HTML, or to "" for other files. */
export const deadLinks = (files: ReadonlyMap<string, string>): ReadonlyArray<string> => {
  const anchors = new Map([...files].map(([path, html]) => [path, new Set(valuesOf(html, "\\w+", "id"))]))
  const isDead = (href: string, page: string): boolean => {
    const url = new URL(href, origin + page)
    if (url.origin !== origin) return false
    const ids = anchors.get(decodeURIComponent(url.pathname).replace(/\/$/, "/index.html"))
    return ids === undefined || url.hash !== "" && !ids.has(decodeURIComponent(url.hash.slice(1)))
  }
  return [...files].flatMap(([page, html]) =>
    [...new Set(valuesOf(html, "a", "href"))].filter((href) => isDead(href, page)).map((href) => `${page}: ${href}`)
  )
}

if (import.meta.main) {
  const dist = fileURLToPath(new URL(".vitepress/dist", import.meta.url))
  const files = globSync("**/*.*", { cwd: dist }).sort().map((file) =>
    [`/${file.replaceAll("\\", "/")}`, file.endsWith(".html") ? readFileSync(join(dist, file), "utf8") : ""] as const
  )
  const dead = deadLinks(new Map(files))
  for (const link of dead) console.error(`dead link in ${link}`)
  if (dead.length > 0) process.exitCode = 1
}
