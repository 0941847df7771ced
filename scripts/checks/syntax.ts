/**
 * Parses TypeScript for the checks: imports, comments and syntax trees. The parser is oxc, which comes with Vite,
 * because TypeScript 7 has no JavaScript API.
 */
import { type ESTree, parseSync, Visitor } from "vite"
import type { Sources } from "./sources.ts"

/** One `from "…"` or `import("…")`, including type imports. */
export interface Import {
  readonly specifier: string
  readonly line: number
  /** The imported names with their local names. `*` stands for the whole module. */
  readonly names: ReadonlyArray<readonly [imported: string, local: string]>
}

export interface Comment {
  readonly text: string
  readonly line: number
}

export interface Module {
  readonly file: string
  readonly text: string
  readonly imports: ReadonlyArray<Import>
  readonly comments: ReadonlyArray<Comment>
  readonly program: ESTree.Program
  readonly lineAt: (offset: number) => number
}

/** Parses every TypeScript file. The type checker reports files that do not parse. */
export const parseAll = (sources: Sources): ReadonlyMap<string, Module> => {
  const modules = new Map<string, Module>()
  for (const [file, text] of sources) if (file.endsWith(".ts")) modules.set(file, parse(file, text))
  return modules
}

export const parse = (file: string, text: string): Module => {
  const { comments, module, program } = parseSync(file, text)
  const lineAt = lineFinder(text)
  const imports: Array<Import> = []
  for (const { entries, moduleRequest, start } of module.staticImports) {
    const names = entries.map(({ importName, localName }) => [importName.name ?? "*", localName.value] as const)
    imports.push({ specifier: moduleRequest.value, line: lineAt(start), names })
  }
  for (const { entries, start } of module.staticExports) {
    for (const { importName, moduleRequest } of entries) {
      if (moduleRequest === null) continue
      const name = importName.name ?? "*"
      imports.push({ specifier: moduleRequest.value, line: lineAt(start), names: [[name, name]] })
    }
  }
  const reach = (specifier: ESTree.Expression, start: number) => {
    if (specifier.type !== "Literal" || typeof specifier.value !== "string") return
    imports.push({ specifier: specifier.value, line: lineAt(start), names: [["*", "*"]] })
  }
  new Visitor({
    ImportExpression: ({ source, start }) => reach(source, start),
    TSImportType: ({ source, start }) => reach(source, start)
  }).visit(program)
  return {
    file,
    text,
    imports,
    comments: comments.map(({ start, value }) => ({ text: value, line: lineAt(start) })),
    program,
    lineAt
  }
}

/** Converts offsets to line numbers. The first line is 1. */
const lineFinder = (text: string): (offset: number) => number => {
  const starts = [0]
  for (let at = text.indexOf("\n"); at >= 0; at = text.indexOf("\n", at + 1)) starts.push(at + 1)
  return (offset) => {
    let low = 0
    let high = starts.length
    while (high - low > 1) {
      const middle = (low + high) >> 1
      if ((starts[middle] ?? Infinity) <= offset) low = middle
      else high = middle
    }
    return low + 1
  }
}
