/** Lists the public names of a module with the places that declare them. It reads sources and declaration files. */
import { dirname, join } from "node:path"
import { type ESTree, Visitor } from "vite"
import type { Module } from "../checks/syntax.ts"

/** A place that may document a name. A re-exported name has several. */
export interface PublicName {
  /** The path from the module, such as `["Options", "timeout"]`. It is empty for the module itself. */
  readonly path: ReadonlyArray<string>
  readonly file: string
  /** The offset of the declaration, or 0 for the module itself. */
  readonly start: number
}

type Names = ReadonlyArray<PublicName>

const nameOf = (node: ESTree.Node | null): string => node?.type === "Identifier" ? node.name : ""

/** The names that a statement declares, and the properties of their types. */
const declaredBy = (statement: ESTree.Statement, { file, program }: Module): Names => {
  const node = statement.type === "ExportNamedDeclaration" ? statement.declaration : statement
  const declarations = node?.type === "VariableDeclaration" ? node.declarations : node && "id" in node ? [node] : []
  return declarations.flatMap(({ id }) => {
    const path = [nameOf(id)]
    const names = [{ path: [...path], file, start: statement.start }]
    new Visitor({
      TSPropertySignature: ({ key, start }) => {
        path.push(nameOf(key))
        names.push({ path: [...path], file, start })
      },
      "TSPropertySignature:exit": () => void path.pop()
    }).visit({ ...program, body: [statement] })
    return names
  })
}

const membersOf = (name: string, names: Names): Names =>
  names.filter(({ path }) => path[0] === name).map((each) => ({ ...each, path: each.path.slice(1) }))

const under = (name: string, names: Names): Names => names.map((each) => ({ ...each, path: [name, ...each.path] }))

/** Returns a function that lists the names of a file. It loads each file once. */
export const publicNames = (load: (file: string) => Module): (file: string) => Names => {
  const cache = new Map<string, Names>()

  const from = ({ file }: Module, specifier: string): Names =>
    specifier.startsWith(".")
      ? namesOf(join(dirname(file), file.endsWith(".d.ts") ? specifier.replace(/\.[jt]s$/, ".d.ts") : specifier))
      : []

  /** Finds a name that the module imports, re-exports or declares. */
  const resolve = (module: Module, name: string): Names => {
    for (const { names, specifier } of module.imports) {
      const imported = names.find(([, local]) => local === name)?.[0]
      if (imported !== undefined) return membersOf(imported, from(module, specifier))
    }
    return membersOf(name, module.program.body.flatMap((statement) => declaredBy(statement, module)))
  }

  const exportedBy = (statement: ESTree.Statement, module: Module): Names => {
    if (statement.type === "ExportAllDeclaration") {
      const names = from(module, statement.source.value)
      return statement.exported === null ? names : under(nameOf(statement.exported), names)
    }
    if (statement.type !== "ExportNamedDeclaration") return []
    if (statement.declaration !== null) return declaredBy(statement, module)
    return statement.specifiers.flatMap(({ exported, local, start }) =>
      under(nameOf(exported), [
        { path: [], file: module.file, start: statement.start },
        { path: [], file: module.file, start },
        ...resolve(module, nameOf(local))
      ])
    )
  }

  const namesOf = (file: string): Names => {
    const cached = cache.get(file)
    if (cached !== undefined) return cached
    const module = load(file)
    const names = [{ path: [], file, start: 0 }, ...module.program.body.flatMap((each) => exportedBy(each, module))]
    cache.set(file, names)
    return names
  }
  return namesOf
}
