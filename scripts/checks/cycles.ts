/** Finds import cycles, including type-only ones: between files, and between the entries of a folder at any depth. */
import { dirname, join } from "node:path/posix"
import type { Violation } from "./sources.ts"
import type { Module } from "./syntax.ts"

/** The import at `line` of `file`, as an edge between two files or folders. */
interface Edge {
  readonly from: string
  readonly to: string
  readonly file: string
  readonly line: number
}

/** The folders whose entries may import each other. Their files still form no cycle. */
const exceptions: ReadonlyArray<RegExp> = [
  // Public modules are both above and below `internal`: they call it, and they define its contracts and errors.
  /^packages\/[^/]+\/src$/,
  // The subfolders are topics of the protocol, which depend on each other. `engine` in layers.ts orders their files.
  /^packages\/raft\/src\/engine\/(data|rules)$/
]

const edgesOf = ({ file, imports }: Module): ReadonlyArray<Edge> =>
  imports
    .filter(({ specifier }) => specifier.startsWith("."))
    .map(({ line, specifier }) => ({ from: file, to: join(dirname(file), specifier), file, line }))

/** Lifts an edge to the innermost folder that contains both files: `a/b/x → a/c/y` becomes `a/b → a/c`. */
const betweenEntries = (edge: Edge): Edge => {
  const from = edge.from.split("/")
  const to = edge.to.split("/")
  const depth = from.findIndex((name, at) => name !== to[at]) + 1
  return { ...edge, from: from.slice(0, depth).join("/"), to: to.slice(0, depth).join("/") }
}

/** Searches depth first, and returns the edges of each cycle that it closes. */
const cyclesIn = (edges: ReadonlyArray<Edge>): ReadonlyArray<ReadonlyArray<Edge>> => {
  const bySource = Map.groupBy(edges, ({ from }) => from)
  const found: Array<ReadonlyArray<Edge>> = []
  const done = new Set<string>()
  const visit = (node: string, path: ReadonlyArray<Edge>): void => {
    if (done.has(node)) return
    const byTarget = new Map(bySource.get(node)?.map((edge) => [edge.to, edge]))
    for (const edge of byTarget.values()) {
      const here = [...path, edge]
      const start = here.findIndex(({ from }) => from === edge.to)
      if (start < 0) visit(edge.to, here)
      else found.push(here.slice(start))
    }
    done.add(node)
  }
  for (const node of bySource.keys()) visit(node, [])
  return found
}

const describe = (cycle: ReadonlyArray<Edge>): string =>
  [...cycle, ...cycle.slice(0, 1)].map(({ from }) => from).join(" → ")

export const cycles = (modules: ReadonlyArray<Module>): ReadonlyArray<Violation> => {
  const edges = modules.flatMap(edgesOf)
  const ofFiles = cyclesIn(edges).flatMap((cycle) =>
    cycle.slice(-1).map(({ file, line }) => ({ file, line, message: `import cycle: ${describe(cycle)}` }))
  )
  // A cycle of files is also a cycle of entries, and would be reported twice.
  if (ofFiles.length > 0) return ofFiles
  const checked = edges.map(betweenEntries).filter(({ from }) => !exceptions.some((each) => each.test(dirname(from))))
  // A folder's name does not lead to the import, so each edge is reported.
  return cyclesIn(checked).flatMap((cycle) =>
    cycle.map(({ file, line }) => ({ file, line, message: `folder cycle: ${describe(cycle)}` }))
  )
}
