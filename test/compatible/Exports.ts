/** Reads the names that a package exports from its declaration files. */
import { globSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { type ESTree, parseSync } from "vite"

/** One exported name. A class is both a value and a type. */
export interface Exported {
  /** The qualified name, such as `Engine.step`. */
  readonly name: string
  readonly isValue: boolean
  readonly isType: boolean
  /** The type parameters. Empty if all of them have defaults. */
  readonly parameters: ReadonlyArray<Parameter>
}

export interface Parameter {
  readonly name: string
  /** The type after `extends`. */
  readonly constraint: string | undefined
}

interface Manifest {
  readonly name: string
  readonly exports: Readonly<Record<string, string | null>>
}

/** Maps the import specifier of each public module of the package in `directory` to its declaration file. */
export const modulesOf = (directory: string): ReadonlyMap<string, string> => {
  const { exports, name }: Manifest = JSON.parse(readFileSync(join(directory, "package.json"), "utf8"))
  const hidden = Object.keys(exports).filter((path) => exports[path] === null)
  const isHidden = (path: string) =>
    hidden.some((each) => (each.endsWith("/*") ? path.startsWith(each.slice(0, -1)) : path === each))
  const modules = new Map<string, string>()
  for (const [path, target] of Object.entries(exports)) {
    if (target === null || !target.endsWith(".js")) continue
    const [before = "", after] = target.slice(2).replace(/\.js$/, ".d.ts").split("*")
    if (after === undefined) modules.set(join(name, path), join(directory, before))
    else {
      for (const file of globSync(`${before}**/*${after}`, { cwd: directory })) {
        const module = path.replace("*", file.slice(before.length, file.length - after.length))
        if (!isHidden(module)) modules.set(join(name, module), join(directory, file))
      }
    }
  }
  return modules
}

const parametersOf = (declaration: ESTree.Declaration, text: string): ReadonlyArray<Parameter> => {
  const generics = "typeParameters" in declaration ? declaration.typeParameters?.params ?? [] : []
  if (generics.every((each) => each.default !== null)) return []
  return generics.map(({ constraint, name }) => ({
    name: name.name,
    constraint: constraint === null ? undefined : text.slice(constraint.start, constraint.end)
  }))
}

const declared = (declaration: ESTree.Declaration, text: string): ReadonlyArray<Exported> => {
  if (declaration.type === "VariableDeclaration") {
    return declaration.declarations.flatMap(({ id }) =>
      id.type === "Identifier" ? [{ name: id.name, isValue: true, isType: false, parameters: [] }] : []
    )
  }
  if (!("id" in declaration) || declaration.id?.type !== "Identifier") return []
  const isClass = declaration.type === "ClassDeclaration"
  const isFunction = declaration.type === "TSDeclareFunction"
  return [{
    name: declaration.id.name,
    isValue: isClass || isFunction,
    isType: isClass || declaration.type === "TSInterfaceDeclaration" || declaration.type === "TSTypeAliasDeclaration",
    // A function is compared as a whole.
    parameters: isFunction ? [] : parametersOf(declaration, text)
  }]
}

/** The declaration file that `file` imports as `specifier`, from its own package or from one installed beside it. */
const resolve = (file: string, specifier: string): string => {
  if (specifier.startsWith(".")) return join(dirname(file), specifier.replace(/\.ts$/, ".d.ts"))
  const name = specifier.split("/", specifier.startsWith("@") ? 2 : 1).join("/")
  const found = modulesOf(join(file.slice(0, file.lastIndexOf("node_modules")), "node_modules", name)).get(specifier)
  if (found === undefined) throw new Error(`${file} imports ${specifier}, which ${name} does not export`)
  return found
}

/** All exports of a declaration file, including re-exports. */
export const exportsOf = (file: string): ReadonlyArray<Exported> => {
  const text = readFileSync(file, "utf8")
  const from = ({ value }: ESTree.StringLiteral) => exportsOf(resolve(file, value))
  return parseSync(file, text).program.body.flatMap((statement): ReadonlyArray<Exported> => {
    if (statement.type === "ExportAllDeclaration") {
      const { exported } = statement
      if (exported === null) return from(statement.source)
      const namespace = exported.type === "Identifier" ? exported.name : ""
      return from(statement.source).map((each) => ({ ...each, name: `${namespace}.${each.name}` }))
    }
    if (statement.type !== "ExportNamedDeclaration") return []
    if (statement.declaration !== null) return declared(statement.declaration, text)
    if (statement.source === null) return []
    const known = new Map(from(statement.source).map((each) => [each.name, each]))
    return statement.specifiers.flatMap(({ exported, local }) => {
      const found = local.type === "Identifier" ? known.get(local.name) : undefined
      return found && exported.type === "Identifier" ? [{ ...found, name: exported.name }] : []
    })
  })
}
