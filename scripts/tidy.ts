/**
 * Checks what a linter does not know: sizes of files, functions and comments, names, time and randomness without
 * Effect's services, casts that hide type errors, and citations.
 *
 * Each check is a row in `rules`: the files that it applies to, and a function that finds faults in one of them.
 */
import { basename, join } from "node:path/posix"
import { type ESTree, Visitor, type VisitorObject } from "vite"
import { engine, engineFile } from "./layers.ts"
import { sections } from "./sections.ts"
import { type Fault, readSources, report, type Sources } from "./sources.ts"
import { type Module, parseAll } from "./syntax.ts"
import { findRetiredWords } from "./vocabulary.ts"
import * as Wrap from "./wrap.ts"

const maxFileLines = 600
const maxFunctionLines = 70
const maxReadmeLines = 150

/** Names that say where a thing was put, and not what it is. */
const emptyNames = ["utils", "util", "common", "helpers", "helper", "types", "misc"]

/** Files of the engine that may throw, because an invariant is broken. */
const mayThrow = ["Next", "Invariants", "Engine"]

type Line = readonly [line: number, sentence: string]

interface Rule {
  readonly about: RegExp
  readonly find: (module: Module) => ReadonlyArray<Line>
}

const engineFiles = /^packages\/raft\/src\/engine\//
const packageSources = /^packages\/[^/]+\/src\//
const ours = /^(packages\/[^/]+\/src|examples\/[^/]+\/src|scripts)\/.*(?<!\.test)\.ts$/
const tests = /\.test\.ts$/
const everything = /\.ts$/

/** Finds all faults in `sources`, which is the whole project or a few files of a test. */
export const tidy = (sources: Sources): ReadonlyArray<Fault> => {
  const modules = parseAll(sources)
  const counted = [...modules.values()].flatMap((module) =>
    rules
      .filter(({ about }) => about.test(module.file))
      .flatMap(({ find }) => find(module))
      .map(([line, sentence]) => ({ file: module.file, line, sentence }))
  )
  return [...counted, ...unnamedRules(sources), ...longReadmes(sources), ...retiredWordsInMarkdown(sources)]
}

const fileLength = ({ text }: Module): ReadonlyArray<Line> => {
  const lines = countLines(text)
  return lines > maxFileLines ? [[1, `${lines} lines, and a file has at most ${maxFileLines}`]] : []
}

const functionLengths = (module: Module): ReadonlyArray<Line> => {
  const found: Array<Line> = []
  const measure = ({ end, start }: ESTree.Span) => {
    const first = module.lineAt(start)
    const lines = module.lineAt(end) - first + 1
    if (lines > maxFunctionLines) {
      found.push([first, `a function of ${lines} lines, and a function has at most ${maxFunctionLines}`])
    }
  }
  visit(module, { FunctionDeclaration: measure, FunctionExpression: measure, ArrowFunctionExpression: measure })
  return found
}

const emptyName = ({ file }: Module): ReadonlyArray<Line> =>
  file
    .split("/")
    .map((part) => part.replace(/\..*$/, ""))
    .filter((part) => emptyNames.includes(part.toLowerCase()))
    .map((part) => [1, `a file named ${part} says nothing of what is in it`])

/** Finds casts and comments that switch off the type checker. */
const hiddenDoubts = (module: Module): ReadonlyArray<Line> => {
  const found: Array<Line> = []
  const cast = ({ expression, start, typeAnnotation }: ESTree.TSAsExpression | ESTree.TSTypeAssertion) => {
    const line = module.lineAt(start)
    if (typeAnnotation.type === "TSAnyKeyword") found.push([line, "a cast to any hides a doubt"])
    if (expression.type === "TSAsExpression" && expression.typeAnnotation.type === "TSUnknownKeyword") {
      found.push([line, "a cast by way of unknown hides a doubt"])
    }
  }
  visit(module, { TSAsExpression: cast, TSTypeAssertion: cast })
  for (const { line, text } of module.comments) {
    const directive = /@ts-(?:ignore|expect-error|nocheck)/.exec(text)?.[0]
    if (directive !== undefined) found.push([line, `${directive} hides a doubt`])
  }
  return found
}

const openWork = ({ comments }: Module): ReadonlyArray<Line> =>
  comments.flatMap(({ line, text }) => {
    const word = /\b(?:TODO|FIXME|XXX)\b/.exec(text)?.[0]
    return word === undefined ? [] : [[line, `${word}: do it, or write it where work is planned`] as const]
  })

const retiredWords = ({ comments }: Module): ReadonlyArray<Line> =>
  comments.flatMap(({ line, text }) =>
    findRetiredWords(text).map(([offset, message]): Line => [line + offset, message])
  )

/** Finds lines in comments that are too long. */
const longComments = (module: Module): ReadonlyArray<Line> =>
  Wrap.longLines(module).map((line) => [
    line,
    `a comment goes beyond column ${Wrap.maxColumns}: pnpm fix wraps it`
  ])

/** Finds tests that are skipped, or that make others be skipped. */
const switchedOff = (module: Module): ReadonlyArray<Line> => {
  const found: Array<Line> = []
  visit(module, {
    MemberExpression: ({ computed, object, property, start }: ESTree.MemberExpression) => {
      if (computed || !["only", "skip", "todo"].includes(property.name)) return
      const runner = module.text.slice(object.start, object.end)
      if (/^(?:it|test|describe|layer)\b/.test(runner)) {
        found.push([module.lineAt(start), `${runner}.${property.name} leaves tests out`])
      }
    }
  })
  return found
}

/** Time and random numbers must come from Effect's `Clock` and `Random`, so that a simulation can control them. */
const wildTime = (module: Module): ReadonlyArray<Line> => {
  const wild = ["Date.now", "performance.now", "Math.random"]
  const timers = ["setTimeout", "setInterval", "setImmediate"]
  const because = "time and chance are services"
  const found: Array<Line> = []
  visit(module, {
    MemberExpression: ({ computed, object, property, start }: ESTree.MemberExpression) => {
      if (computed || object.type !== "Identifier") return
      const name = `${object.name}.${property.name}`
      const timer = object.name === "globalThis" && timers.includes(property.name)
      if (wild.includes(name) || timer) found.push([module.lineAt(start), `uses ${name}: ${because}`])
    },
    CallExpression: ({ callee, start }) => {
      if (callee.type !== "Identifier" || !timers.includes(callee.name)) return
      found.push([module.lineAt(start), `uses ${callee.name}: ${because}`])
    },
    NewExpression: ({ arguments: args, callee, start }) => {
      if (callee.type !== "Identifier" || callee.name !== "Date" || args.length > 0) return
      found.push([module.lineAt(start), `uses new Date(): ${because}`])
    }
  })
  return found
}

/** The engine must be a pure function. */
const impure = (module: Module): ReadonlyArray<Line> => {
  const found: Array<Line> = []
  const fault = (what: string) => ({ start }: ESTree.Span) => {
    found.push([module.lineAt(start), `${what} in the engine, which is a pure function`])
  }
  const global = (node: ESTree.Expression | ESTree.Super) => {
    if (node.type === "Identifier" && ["Date", "console"].includes(node.name)) fault(node.name)(node)
  }
  const asynchronous = (node: ESTree.Function | ESTree.ArrowFunctionExpression) => {
    if (node.async) fault("async")(node)
  }
  visit(module, {
    MemberExpression: ({ object }: ESTree.MemberExpression) => global(object),
    NewExpression: ({ callee }) => global(callee),
    CallExpression: ({ callee }) => global(callee),
    FunctionDeclaration: asynchronous,
    FunctionExpression: asynchronous,
    ArrowFunctionExpression: asynchronous,
    ClassDeclaration: fault("a class"),
    ClassExpression: fault("a class"),
    TSAnyKeyword: fault("any"),
    ...(mayThrow.includes(nameOf(module.file)) ? {} : { ThrowStatement: fault("throw") })
  })
  return found
}

const citations = ({ lineAt, text }: Module): ReadonlyArray<Line> =>
  [...text.matchAll(/§\s?([A-Z]?\d+(?:\.\d+)*)/g)]
    .filter(([, section = ""]) => !Object.hasOwn(sections, section))
    .map(({ 1: section, index }) => [lineAt(index), `§${section} is no section of the dissertation`])

const rules: ReadonlyArray<Rule> = [
  { about: ours, find: fileLength },
  { about: ours, find: functionLengths },
  { about: everything, find: emptyName },
  { about: everything, find: hiddenDoubts },
  { about: everything, find: openWork },
  { about: everything, find: longComments },
  { about: everything, find: retiredWords },
  { about: tests, find: switchedOff },
  { about: packageSources, find: wildTime },
  { about: engineFiles, find: impure },
  { about: /^packages\//, find: citations }
]

/** Finds files of rules that `Step` does not name. Such a rule would never run. */
const unnamedRules = (sources: Sources): ReadonlyArray<Fault> => {
  const step = sources.get("packages/raft/src/engine/Step.ts")
  if (step === undefined) return []
  return engine["rules/"]
    .map((rule) => [basename(rule), engineFile(basename(rule))] as const)
    .filter(([rule, file]) => sources.has(file) && !new RegExp(`\\b${rule}\\b`).test(step))
    .map(([rule, file]) => ({ file, line: 1, sentence: `Step.ts does not name ${rule}` }))
}

const longReadmes = (sources: Sources): ReadonlyArray<Fault> =>
  [...sources]
    .filter(([file, text]) => basename(file) === "README.md" && countLines(text) > maxReadmeLines)
    .map(([file, text]) => ({
      file,
      line: maxReadmeLines + 1,
      sentence: `${countLines(text)} lines, and a README has at most ${maxReadmeLines}`
    }))

const retiredWordsInMarkdown = (sources: Sources): ReadonlyArray<Fault> =>
  [...sources]
    .filter(([file]) => file.endsWith(".md"))
    .flatMap(([file, text]) =>
      findRetiredWords(text).map(([offset, sentence]) => ({ file, line: offset + 1, sentence }))
    )

const visit = ({ program }: Module, visitor: VisitorObject): void => new Visitor(visitor).visit(program)

const nameOf = (file: string): string => basename(file, ".ts")

const countLines = (text: string): number => text.split("\n").length - (text.endsWith("\n") ? 1 : 0)

if (import.meta.main) report("tidy", tidy(readSources(join(import.meta.dirname, ".."))))
