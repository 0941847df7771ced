/** Writes a page in `docs/source` for each file or folder that the site links to, so that it needs no repository. */
import { globSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import { basename, dirname, extname, join } from "node:path/posix"
import { fileURLToPath } from "node:url"
import { pageOf, targetOf } from "./links.ts"

const root = fileURLToPath(new URL("..", import.meta.url))

const find = (folder: string, patterns: ReadonlyArray<string>): ReadonlyArray<string> =>
  globSync(patterns, {
    cwd: join(root, folder),
    exclude: ["**/{node_modules,dist,results}", "**/*.{png,log,tsbuildinfo}"]
  })
    .map((file) => join(folder, file.replaceAll("\\", "/")))
    .filter((file) => statSync(join(root, file)).isFile())
    .sort()

const list = (folder: string): string =>
  find(folder, ["*", "src/**"]).map((file) => `- [${file.slice(folder.length + 1)}](${file})\n`).join("")

const markdownOf = (file: string): string => {
  const title = `# ${basename(file)}\n\n\`${file.slice(1)}\`\n\n`
  if (statSync(join(root, file)).isDirectory()) return title + list(file)
  if (file.endsWith(".png")) return `${title}![](${file})\n`
  const text = readFileSync(join(root, file), "utf8")
  if (/^\/examples\/[^/]+\/README\.md$/.test(file)) return `${text}\n## Source files\n\n${list(dirname(file))}`
  if (file.endsWith(".md")) return text
  const download = dirname(file) === "/docs/monitoring" ? `<a href="/${basename(file)}" download>Download</a>\n\n` : ""
  const language = /\.(ts|json|ya?ml)$/.test(file) ? extname(file).slice(1) : "txt"
  return `${title}${download}~~~~${language}\n${text.trimEnd()}\n~~~~\n`
}

rmSync(join(root, "docs/source"), { recursive: true, force: true })
// Iterating over a set also visits the elements that are added meanwhile.
const files = new Set(["/CHANGELOG.md", ...find("/docs", ["*.md", "{guide,internals,upgrades}/**/*.md"])])
for (const file of files) {
  const markdown = markdownOf(file)
  for (const [, href = ""] of markdown.replaceAll(/^(```|~~~~).*?^\1$/gms, "").matchAll(/\]\(([^)\s]+)\)/g)) {
    const target = targetOf(href, file)
    // VitePress reports the links to missing files.
    if (target && statSync(join(root, target.file), { throwIfNoEntry: false })) files.add(target.file)
  }
  if (!pageOf(file).startsWith("/source/")) continue
  const page = join(root, "docs", pageOf(file))
  mkdirSync(dirname(page), { recursive: true })
  writeFileSync(page, `---\nsearch: false\n---\n\n${markdown}`)
}
