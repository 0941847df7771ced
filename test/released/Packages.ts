/** Installs the packages of a checkout so that their types can be compared with those of another checkout. */
import { existsSync, globSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { copyPackage, folders, manifestOf } from "../../scripts/packaging/packages.ts"

/**
 * Removes private members and unique symbols. TypeScript compares them nominally, so two versions of the same type
 * would never be assignable.
 */
const withoutNominalTypes = (declarations: string): string => {
  const symbols = [...declarations.matchAll(/const (\w+): unique symbol/g)].map(([, name = ""]) => name)
  return symbols.reduce<string>(
    (text, name) => text.replaceAll(`[${name}]`, `"~${name}"`),
    declarations
      .replace(/^\s+(?:private|#private)\b.*;\n/gm, "")
      // Applications do not use these results.
      .replaceAll("Effect<undefined,", "Effect<void,")
  )
}

/** The package folders of a checkout. Older versions have fewer. */
export const foldersIn = (root: string): ReadonlyArray<string> =>
  folders.filter((folder) => existsSync(join(root, "packages", folder)))

/** Installs the packages built in `root` into `directory/node_modules`. */
export const install = (root: string, directory: string): void => {
  for (const folder of foldersIn(root)) {
    const source = join(root, "packages", folder)
    const target = join(directory, "node_modules", manifestOf(source).name)
    copyPackage(source, target)
    rmSync(join(target, "src"), { recursive: true })
    for (const file of globSync("dist/**/*.d.ts", { cwd: target })) {
      const path = join(target, file)
      writeFileSync(path, withoutNominalTypes(readFileSync(path, "utf8")))
    }
    // TypeScript deduplicates packages with the same name and version.
    const { version: _, ...manifest } = manifestOf(target)
    writeFileSync(join(target, "package.json"), JSON.stringify(manifest, undefined, 2))
  }
}
