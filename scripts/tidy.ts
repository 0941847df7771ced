/**
 * The lint checks that `.oxlintrc.json` cannot express: names, vocabulary, the length of comments, the purity of the
 * engine, citations, a few forms that oxlint's own rules miss, and the rules in `checks`.
 *
 * Each check is a row in `rules`: the files that it applies to, and a function that finds the violations in one file.
 */
import { basename, join } from "node:path/posix"
import { type ESTree, Visitor, type VisitorObject } from "vite"
import { guideViolations } from "./checks/guideRules.ts"
import { moduleState } from "./checks/moduleState.ts"
import { sections } from "./checks/sections.ts"
import { readSources, report, type Sources, type Violation } from "./checks/sources.ts"
import { type Module, parseAll } from "./checks/syntax.ts"
import { bypassedKit } from "./checks/testKit.ts"
import { misplacedTests, nondeterministicUnitTests } from "./checks/testRules.ts"
import { tuplesOfNames } from "./checks/tuples.ts"
import { findRetiredWords } from "./checks/vocabulary.ts"
import { engine, engineFile } from "./layers.ts"
import * as Wrap from "./wrap.ts"

/** File and folder names that do not describe their contents. */
const genericNames = ["utils", "util", "common", "helpers", "helper", "types", "misc"]

/** The engine files that may throw, which they do on a violated invariant. */
const mayThrow = ["Next", "Invariants", "Engine"]

type Line = readonly [line: number, message: string]

interface Rule {
  readonly files: RegExp
  readonly find: (module: Module) => ReadonlyArray<Line>
}

const engineFiles = /^packages\/raft\/src\/engine\//
const packageSources = /^packages\/[^/]+\/src\//
const nonTestSources = /^(packages\/[^/]+\/src|examples\/[^/]+\/src|scripts)\/.*(?<!\.test)\.ts$/
const tests = /\.test\.ts$/
const testsAndFixtures = /(^|\/)test\/|\.test\.ts$/
const everything = /\.ts$/

/** Finds all violations in `sources`, which is the whole project or a test fixture. */
export const tidy = (sources: Sources): ReadonlyArray<Violation> => {
  const modules = parseAll(sources)
  const counted = [...modules.values()].flatMap((module) =>
    rules
      .filter(({ files }) => files.test(module.file))
      .flatMap(({ find }) => find(module))
      .map(([line, message]) => ({ file: module.file, line, message }))
  )
  return [
    ...counted,
    ...misplacedTests([...modules.keys()]),
    ...nondeterministicUnitTests(modules),
    ...unreferencedRules(sources),
    ...guideViolations(sources),
    ...platformIndexImports(sources),
    ...retiredWordsInMarkdown(sources)
  ]
}

const genericName = ({ file }: Module): ReadonlyArray<Line> =>
  file
    .split("/")
    .map((part) => part.replace(/\..*$/, ""))
    .filter((part) => genericNames.includes(part.toLowerCase()))
    .map((part) => [1, `the name ${part} is too generic: name it after its contents`])

const castsThroughUnknown = (module: Module): ReadonlyArray<Line> => {
  const found: Array<Line> = []
  const cast = ({ expression, start }: ESTree.TSAsExpression | ESTree.TSTypeAssertion) => {
    if (expression.type === "TSAsExpression" && expression.typeAnnotation.type === "TSUnknownKeyword") {
      found.push([module.lineAt(start), "a cast through unknown bypasses the type checker"])
    }
  }
  visit(module, { TSAsExpression: cast, TSTypeAssertion: cast })
  return found
}

const retiredWords = ({ comments }: Module): ReadonlyArray<Line> =>
  comments.flatMap(({ line, text }) =>
    findRetiredWords(text).map(([offset, message]): Line => [line + offset, message])
  )

/** Finds comment lines that are too long. */
const longComments = (module: Module): ReadonlyArray<Line> =>
  Wrap.longLines(module).map((line) => [
    line,
    `the comment exceeds ${Wrap.maxColumns} columns: run pnpm fix`
  ])

/** Finds skipped and focused tests. oxlint does not recognize forms such as `it.effect.only`. */
const skippedTests = (module: Module): ReadonlyArray<Line> => {
  const found: Array<Line> = []
  visit(module, {
    MemberExpression: ({ computed, object, property, start }: ESTree.MemberExpression) => {
      if (computed || !["only", "skip", "todo"].includes(property.name)) return
      const runner = module.text.slice(object.start, object.end)
      if (/^(?:it|test|describe|layer)\b/.test(runner)) {
        found.push([module.lineAt(start), `${runner}.${property.name} skips tests`])
      }
    }
  })
  return found
}

/** The time must come from Effect's `Clock`. oxlint cannot tell `new Date()` from `new Date(millis)`. */
const currentDate = (module: Module): ReadonlyArray<Line> => {
  const found: Array<Line> = []
  visit(module, {
    NewExpression: ({ arguments: args, callee, start }) => {
      if (callee.type !== "Identifier" || callee.name !== "Date" || args.length > 0) return
      found.push([module.lineAt(start), "uses new Date(): use Effect's Clock"])
    }
  })
  return found
}

/** The engine must be a pure function. */
const impure = (module: Module): ReadonlyArray<Line> => {
  const found: Array<Line> = []
  const violation = (what: string) => ({ start }: ESTree.Span) => {
    found.push([module.lineAt(start), `${what} is not allowed in the engine, which must be pure`])
  }
  const global = (node: ESTree.Expression | ESTree.Super) => {
    if (node.type === "Identifier" && node.name === "Date") violation(node.name)(node)
  }
  const asynchronous = (node: ESTree.Function | ESTree.ArrowFunctionExpression) => {
    if (node.async) violation("async")(node)
  }
  visit(module, {
    MemberExpression: ({ object }: ESTree.MemberExpression) => global(object),
    NewExpression: ({ callee }) => global(callee),
    CallExpression: ({ callee }) => global(callee),
    FunctionDeclaration: asynchronous,
    FunctionExpression: asynchronous,
    ArrowFunctionExpression: asynchronous,
    ClassDeclaration: violation("a class"),
    ClassExpression: violation("a class"),
    ...(mayThrow.includes(nameOf(module.file)) ? {} : { ThrowStatement: violation("throw") })
  })
  return found
}

const citations = ({ lineAt, text }: Module): ReadonlyArray<Line> =>
  [...text.matchAll(/§\s?([A-Z]?\d+(?:\.\d+)*)/g)]
    .filter(([, section = ""]) => !Object.hasOwn(sections, section))
    .map(({ 1: section, index }) => [lineAt(index), `§${section} is not a section of the dissertation`])

const rules: ReadonlyArray<Rule> = [
  { files: nonTestSources, find: tuplesOfNames },
  { files: everything, find: genericName },
  { files: everything, find: castsThroughUnknown },
  { files: everything, find: longComments },
  { files: everything, find: retiredWords },
  { files: tests, find: skippedTests },
  { files: testsAndFixtures, find: bypassedKit },
  { files: packageSources, find: currentDate },
  { files: packageSources, find: moduleState },
  { files: engineFiles, find: impure },
  { files: /^packages\//, find: citations }
]

/** Finds rule files that `Step` does not reference, and that would therefore never run. */
const unreferencedRules = (sources: Sources): ReadonlyArray<Violation> => {
  const step = sources.get("packages/raft/src/engine/Step.ts")
  if (step === undefined) return []
  return engine["rules/"]
    .map((rule) => [basename(rule), engineFile(basename(rule))] as const)
    .filter(([rule, file]) => sources.has(file) && !new RegExp(`\\b${rule}\\b`).test(step))
    .map(([rule, file]) => ({ file, line: 1, message: `Step.ts does not reference ${rule}` }))
}

/** An import of values from the platform's index, in a module, a Markdown page or a JSDoc example. */
const platformIndex = /^[ *]*(?:import|export) (?!type )[\w\s{},*]*"@effect\/platform-node"/gm

/** The index loads the whole platform, which costs each process memory and start-up time. */
const platformIndexImports = (sources: Sources): ReadonlyArray<Violation> =>
  [...sources].flatMap(([file, text]) =>
    [...text.matchAll(platformIndex)].map(({ index }) => ({
      file,
      line: text.slice(0, index).split("\n").length,
      message: "imports all of @effect/platform-node: import a module, such as @effect/platform-node/NodeRuntime"
    }))
  )

const retiredWordsInMarkdown = (sources: Sources): ReadonlyArray<Violation> =>
  [...sources]
    .filter(([file]) => file.endsWith(".md"))
    .flatMap(([file, text]) => findRetiredWords(text).map(([offset, message]) => ({ file, line: offset + 1, message })))

const visit = ({ program }: Module, visitor: VisitorObject): void => new Visitor(visitor).visit(program)

const nameOf = (file: string): string => basename(file, ".ts")

if (import.meta.main) report("tidy", tidy(readSources(join(import.meta.dirname, ".."))))
