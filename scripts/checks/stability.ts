/**
 * Finds uses of unstable Effect APIs.
 *
 * Effect's published sources tag every module and export with `@stability stable | unstable | experimental`. The core
 * uses only stable APIs, so that a minor release of Effect cannot break it.
 */
import { type ESTree, Visitor } from "vite"
import type { Violation } from "./sources.ts"
import type { Import, Module } from "./syntax.ts"

/** Returns a file's uses of unstable Effect APIs. */
export type Stability = (module: Module) => ReadonlyArray<Violation>

/** Reads a file of Effect's sources, such as `Schema.ts` or `encoding/Base64.ts`. */
export type ReadEffect = (path: string) => string | undefined

/** An Effect module, or one of its exports. */
interface EffectExport {
  readonly module: string
  readonly member: string | undefined
}

/** The stability of a module, and its exports that are not stable. */
interface ModuleStability {
  readonly level: string
  readonly unstable: ReadonlySet<string>
}

export const stabilityOf = (read: ReadEffect): Stability => {
  const cache = new Map<string, ModuleStability | undefined>()
  const declaredFor = (name: string): ModuleStability | undefined => {
    if (!cache.has(name)) cache.set(name, parseStability(read(`${name}.ts`)))
    return cache.get(name)
  }

  const importViolation = (specifier: string, name: string, target: EffectExport | undefined): string | undefined => {
    if (target === undefined) return `imports everything from ${specifier}: import individual modules`
    const declared = declaredFor(target.module)
    if (declared === undefined) return `imports ${target.module}, which does not exist in effect`
    const stable = declared.level === "stable" && !declared.unstable.has(target.member ?? "")
    const what = name === "*" ? specifier : `${name} from ${specifier}`
    return stable ? undefined : `imports ${what}, which is not marked stable`
  }

  return (module) => {
    const violations: Array<Violation> = []
    const bindings = new Map<string, string>()
    for (const { line, names, specifier } of module.imports.filter(isEffect)) {
      for (const [name, local] of names) {
        const target = locate(read, specifier, name)
        const message = importViolation(specifier, name, target)
        if (message !== undefined) violations.push({ file: module.file, line, message })
        if (target !== undefined && target.member === undefined) bindings.set(local, target.module)
      }
    }
    for (const { line, member, object } of members(module)) {
      const origin = bindings.get(object)
      if (origin === undefined || declaredFor(origin)?.unstable.has(member) !== true) continue
      violations.push({ file: module.file, line, message: `uses ${object}.${member}, which is not marked stable` })
    }
    return violations
  }
}

const isEffect = ({ specifier }: Import): boolean => specifier === "effect" || specifier.startsWith("effect/")

/** Resolves an import to an Effect module, by its path or by its name in a barrel. */
const locate = (read: ReadEffect, specifier: string, name: string): EffectExport | undefined => {
  const path = specifier.slice("effect/".length)
  if (path !== "" && read(`${path}.ts`) !== undefined) return { module: path, member: name === "*" ? undefined : name }
  if (name === "*") return undefined
  // The root barrel also exports `pipe` and a few other functions of `Function` directly.
  if (path === "" && read(`${name}.ts`) === undefined) return { module: "Function", member: name }
  return { module: path === "" ? name : `${path}/${name}`, member: undefined }
}

/** Every `Object.member` access in a file, in both values and types. */
const members = ({ lineAt, program }: Module) => {
  const found: Array<{ readonly object: string; readonly member: string; readonly line: number }> = []
  new Visitor({
    MemberExpression: ({ computed, object, property, start }: ESTree.MemberExpression) => {
      if (computed || object.type !== "Identifier") return
      found.push({ object: object.name, member: property.name, line: lineAt(start) })
    },
    TSQualifiedName: ({ left, right, start }) => {
      if (left.type === "Identifier") found.push({ object: left.name, member: right.name, line: lineAt(start) })
    }
  }).visit(program)
  return found
}

const parseStability = (text: string | undefined): ModuleStability | undefined => {
  if (text === undefined) return undefined
  const unstable = new Set<string>()
  const stable = new Set<string>()
  for (const [, comment = "", name = ""] of text.matchAll(documentedExport)) {
    const level = levelIn(comment)
    if (level !== undefined) (level === "stable" ? stable : unstable).add(name)
  }
  // A name can be both a type and a value. It is stable if either is.
  return { level: levelIn(text) ?? "unknown", unstable: new Set([...unstable].filter((name) => !stable.has(name))) }
}

const documentedExport =
  /\/\*\*((?:(?!\*\/)[\s\S])*)\*\/\s*export (?:declare |abstract )*(?:const|function|class|interface|type|namespace) (\w+)/g

const levelIn = (text: string): string | undefined => /@stability (\w+)/.exec(text)?.[1]
