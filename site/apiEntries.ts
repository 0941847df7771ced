/** Collects the entries of the API reference: each export, and each other type of this project that an entry names. */
import ts from "typescript"
import { type Code, declaration, type Name, resolve } from "./apiCode.ts"
import { descriptionOf, tagOf } from "./apiComments.ts"
import { isOwn, isService, type Member, membersOf, parametersOf } from "./apiMembers.ts"
import { shortNameOf } from "./apiModules.ts"

export interface Entry {
  readonly module: string
  /** The name in programs, such as `RaftNode.serve`. */
  readonly title: string
  readonly anchor: string
  readonly symbol: ts.Symbol
  readonly category: string
  readonly isService: boolean
  /** Overloads, or a value and a type of the same name, are several declarations. */
  readonly declarations: ReadonlyArray<{ readonly code: Code; readonly description: string }>
  readonly parameters: ReadonlyArray<Member>
  readonly members: ReadonlyArray<Member>
}

/** The category of the types that signatures name, but that no page's module exports. */
export const supporting = "supporting types"

/** The declarations that a caller sees, which exclude the implementation of overloads. */
const declarationsOf = ({ declarations = [] }: ts.Symbol): ReadonlyArray<ts.Declaration> => {
  const isOverloaded = declarations.filter(ts.isFunctionDeclaration).length > 1
  return declarations.filter((node) =>
    !ts.isSourceFile(node) && !ts.isModuleDeclaration(node) && !ts.isNamespaceExport(node) &&
    !ts.isExportSpecifier(node) && !ts.isNamespaceImport(node) &&
    !(isOverloaded && ts.isFunctionDeclaration(node) && node.body)
  )
}

const entryOf = (checker: ts.TypeChecker, module: string, title: string, symbol: ts.Symbol): Entry => {
  const nodes = declarationsOf(symbol)
  const name = title.slice(title.lastIndexOf(".") + 1)
  const isReference = checker.getTypeOfSymbol(symbol).getSymbol()?.name === "Reference"
  return {
    module,
    title,
    anchor: `api-${title.replaceAll(/\W/g, "-")}`,
    symbol,
    category: isReference ? "references" : tagOf(nodes, "category") ?? "other",
    isService: nodes.some(isService),
    declarations: nodes.map((node) => ({ code: declaration(checker, name, node), description: descriptionOf(node) })),
    parameters: parametersOf(checker, symbol),
    members: membersOf(checker, symbol)
  }
}

const positionOf = ({ declarations }: ts.Symbol): number => declarations?.[0]?.pos ?? 0

/** The entries of a module's exports, in the order of the source. A namespace adds an entry for each of its exports. */
const exportsOf = (checker: ts.TypeChecker, module: string, prefix: string, parent: ts.Symbol): ReadonlyArray<Entry> =>
  checker.getExportsOfModule(parent).toSorted((a, b) => positionOf(a) - positionOf(b)).flatMap((exported) => {
    const symbol = resolve(checker, exported)
    if (tagOf(symbol.declarations ?? [], "internal") !== undefined) return []
    const title = prefix + exported.name
    return [
      ...declarationsOf(symbol).length > 0 ? [entryOf(checker, module, title, symbol)] : [],
      ...symbol.flags & ts.SymbolFlags.Module ? exportsOf(checker, module, `${title}.`, symbol) : []
    ]
  })

/** The names in the code of an entry, including its members and options. */
export const namesIn = ({ declarations, members, parameters }: Entry): ReadonlyArray<Name> =>
  [...declarations.map(({ code }) => code), ...[...parameters, ...members].flatMap(({ types }) => types)]
    .flatMap(({ names }) => names)

const isOwnType = ({ declarations = [], flags }: ts.Symbol): boolean =>
  (flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface | ts.SymbolFlags.TypeAlias)) !== 0 &&
  declarations.every(isOwn)

/** A supporting type is on the page of the first module that names it. */
export const entriesOf = (checker: ts.TypeChecker, files: ReadonlyMap<string, ts.SourceFile>): ReadonlyArray<Entry> => {
  const entries = [...files].flatMap(([module, file]) => {
    const symbol = checker.getSymbolAtLocation(file)
    const name = shortNameOf(module)
    // Programs import the engine's names one by one.
    return symbol ? exportsOf(checker, module, name === "engine" ? "" : `${name}.`, symbol) : []
  })
  const known = new Set(entries.map(({ symbol }) => symbol))
  // Iterating over an array also visits the elements that are added meanwhile.
  for (const entry of entries) {
    for (const { symbol, text } of namesIn(entry)) {
      if (known.has(symbol) || !isOwnType(symbol)) continue
      known.add(symbol)
      const added = entryOf(checker, entry.module, text, symbol)
      const namesakes = entries.filter(({ module, title }) => module === entry.module && title === text).length
      entries.push({ ...added, category: supporting, anchor: added.anchor + (namesakes > 0 ? `-${namesakes}` : "") })
    }
  }
  return entries
}
