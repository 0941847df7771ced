/** The checks of `tidy` for test files: test folders mirror `src`, and unit tests do not depend on real time. */
import { dirname, join } from "node:path/posix"
import { type ESTree, Visitor } from "vite"
import { tierThatRuns } from "../runners/tiers.ts"
import type { Violation } from "./sources.ts"
import type { Module } from "./syntax.ts"

type Modules = ReadonlyMap<string, Module>

/**
 * Finds the tests of a package whose folder has no counterpart in `src`, which is a folder or a module of that name.
 * The test of a fixture is next to the fixture.
 */
export const misplacedTests = (files: ReadonlyArray<string>): ReadonlyArray<Violation> =>
  files.filter((file) => /^packages\/[^/]+\/test\/.+\/.+\.test\.ts$/.test(file)).flatMap((file) => {
    const folder = dirname(file).replace("/test/", "/src/")
    if (files.some((source) => source.startsWith(`${folder}/`) || source === `${folder}.ts`)) return []
    if (files.includes(file.replace(/\.test\.ts$/, ".ts"))) return []
    return [{ file, line: 1, message: `${folder} does not exist: move the test to the folder of its module` }]
  })

const systemModules = /^node:(child_process|cluster|dgram|dns|http|http2|https|net|timers|tls|worker_threads)\b/
const systemImports = /\b(NodeHttpServer|NodeSocket|NodeSocketServer|ChildProcess|TransportTest)$/
const systemMembers =
  /^((it|test)\.live|\w+\.withLive|globalThis\.set(Timeout|Interval)|TcpTransport\.(layer|make)\w*)$/
const systemFunctions = ["setTimeout", "setInterval", "fetch"]

/** A test or suite declaration, such as `it.effect` or `describe.each(rows)`. */
const declaration = /^(it|test|describe)\b/

/** This fixture sleeps only to pause virtual time during file I/O, so no result depends on how long it sleeps. */
const virtualTime = "test/fixtures/VirtualTime.ts"

/** Finds real time, sockets, processes and timeouts in what `pnpm test` runs, including the fixtures it imports. */
export const nondeterministicUnitTests = (modules: Modules): ReadonlyArray<Violation> => {
  /** Each file to check, with the first test that loads it. The loop also visits the entries that it adds. */
  const loadedBy = new Map([...modules.keys()].filter(runsInUnit).map((file) => [file, file]))
  const violations: Array<Violation> = []
  for (const [file, test] of loadedBy) {
    const module = modules.get(file)
    if (module === undefined || file === virtualTime) continue
    for (const fixture of fixturesOf(module)) if (!loadedBy.has(fixture)) loadedBy.set(fixture, test)
    const where = file === test ? "a unit test" : `a fixture of the unit test ${test}`
    for (const [line, what] of systemUses(module)) {
      violations.push({ file, line, message: `${what} is not allowed in ${where}: remove it, or change the tier` })
    }
  }
  return violations
}

const runsInUnit = (file: string): boolean => file.endsWith(".test.ts") && tierThatRuns(file, false) === "unit"

/** The imports that load a module, unlike `import type`. */
const valueImports = ({ imports, lineAt, program }: Module): Module["imports"] => {
  const types = program.body.filter((node) => node.type === "ImportDeclaration" && node.importKind === "type")
  return imports.filter(({ line }) => !types.some(({ start }) => lineAt(start) === line))
}

const fixturesOf = (module: Module): ReadonlyArray<string> =>
  valueImports(module)
    .filter(({ specifier }) => specifier.startsWith("."))
    .map(({ specifier }) => join(dirname(module.file), specifier))
    .filter((file) => /(^|\/)test\//.test(file))

const systemUses = (module: Module): ReadonlyArray<readonly [line: number, what: string]> => {
  const found = valueImports(module).flatMap(({ line, names, specifier }) =>
    [specifier, ...names.map(([name]) => name)]
      .filter((name) => systemModules.test(name) || systemImports.test(name))
      .map((name) => [line, name] as const)
  )
  const textOf = ({ end, start }: ESTree.Span) => module.text.slice(start, end)
  const add = ({ start }: ESTree.Span, what: string) => found.push([module.lineAt(start), what])
  new Visitor({
    MemberExpression: (node: ESTree.MemberExpression) => {
      if (systemMembers.test(textOf(node))) add(node, textOf(node))
    },
    CallExpression: ({ arguments: args, callee }) => {
      const name = textOf(callee)
      if (systemFunctions.includes(name)) add(callee, name)
      const timeout = declaration.test(name) ? args.find(isTimeout) : undefined
      if (timeout !== undefined) add(timeout, "a timeout")
    }
  }).visit(module.program)
  return found
}

/** Vitest takes a timeout as an option, or as the argument after the test's function. */
const isTimeout = (argument: ESTree.Argument, index: number, args: ReadonlyArray<ESTree.Argument>): boolean =>
  argument.type === "ObjectExpression"
    ? argument.properties.some((each) => "key" in each && each.key.type === "Identifier" && each.key.name === "timeout")
    : index >= 2 && (argument.type === "Literal" || args[index - 1]?.type === "ArrowFunctionExpression")
