/**
 * Collects the pages that a package ships, so that the links of its README work without the repository.
 *
 * The folder `manual` holds the files that the README links to, and the guide pages that those lead to. A link from
 * there to anything else becomes plain text.
 */
import { existsSync, readFileSync, statSync } from "node:fs"
import { dirname, join, relative } from "node:path/posix"

/** Matches a link or an image. It also matches code, so that brackets in code are not taken for a link. */
const codeOrLink = /```.*?```|`[^`]*`|(!?)\[((?:`[^`]*`|[^[\]`])*)\]\((?!\w+:)([^)#\s]+)(#[^)\s]*)?\)/gs

/** The README of the package in `folder` and its manual, by their paths in the package. */
export const manualOf = (root: string, folder: string): ReadonlyMap<string, string | Buffer> => {
  const readme = join(folder, "README.md")
  const placeOf = (file: string) => file === readme ? "README.md" : join("manual", file)
  const isFolder = (path: string) => statSync(join(root, path), { throwIfNoEntry: false })?.isDirectory()
  /** The loop also visits the files that it adds. */
  const shipped = new Set([readme])

  const relink = (page: string, text: string): string =>
    text.replace(codeOrLink, (code, mark: string, label: string, href?: string, anchor?: string) => {
      if (href === undefined) return code
      const path = join(dirname(page), href)
      const file = isFolder(path) ? join(path, "README.md") : path
      const exists = existsSync(join(root, file))
      if (page === readme && !exists) throw new Error(`${readme} links to ${file}, which does not exist`)
      if (exists && (page === readme || file.startsWith("docs/guide/"))) shipped.add(file)
      if (!shipped.has(file)) return mark === "" ? label : ""
      return `${mark}[${label}](${relative(dirname(placeOf(page)), placeOf(file))}${anchor ?? ""})`
    })

  const files = new Map<string, string | Buffer>()
  for (const file of shipped) {
    const contents = readFileSync(join(root, file))
    files.set(placeOf(file), file.endsWith(".md") ? relink(file, contents.toString()) : contents)
  }
  return files
}
