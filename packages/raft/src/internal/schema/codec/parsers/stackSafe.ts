/**
 * Trampolines the parsers of recursive schemas, so that their stack use does not grow with the depth of a value.
 *
 * Effect's parsers recurse on the call stack, by a dozen frames per level in an untagged union, and would overflow the
 * stack even on values within the depth limit. This module copies a schema and wraps the parser of each
 * `Schema.suspend`. That parser is not part of Effect's public API. If another Effect version changes it, the copy
 * keeps Effect's parser. In either case, it gets the decoders of `utcStrings.ts`.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as SchemaIssue from "effect/SchemaIssue"
import { type Assumption, holds } from "../../../../shared/Assumptions.ts"
import { changed } from "../../ast/decodingDefault.ts"
import { membersOf, someLinked, structOf, tagOf } from "../../ast/schemaAst.ts"
import { isObject } from "../../ast/shape.ts"
import { tooDeep } from "../../values/depthLimit.ts"
import { hasUtcString, utcDecoderOf } from "./utcStrings.ts"

type AST = SchemaAST.AST

export interface Options extends SchemaAST.ParseOptions {
  /** The number of enclosing recursions. */
  readonly level?: number
  /** The results so far, by schema and input. A caller that parses a value and then its parts can share them. */
  readonly memo?: Map<AST, Map<unknown, Exit.Exit<unknown, unknown>>>
}

type Parser = (input: unknown, options: Options) => Effect.Effect<unknown, unknown>

/** The number of recursions after which a parser unwinds the stack. */
const levelsPerStep = 32

/** The recursion limit, which stops the parser on a cyclic value. One nesting level can take several recursions. */
const maxLevel = 16_000

/**
 * When a parser leaves its input unchanged, it returns a sentinel with this key. Effect does not recognize the sentinel
 * inside another effect, so `resolved` replaces it with the input.
 */
const unchanged = Symbol.for("effect/schema/parser/missing")

/**
 * In Effect 4.1.0 the sentinel lacks the `unchanged` key and is compared by identity. `suspendedParsers` stores it
 * here.
 */
let unchangedResult: unknown

const resolved = (result: ReturnType<Parser>, input: unknown): ReturnType<Parser> =>
  result === unchangedResult || unchanged in result ? Effect.succeed(input) : result

const trampolined = (parse: Parser): Parser => (input, outer) => {
  const options = { ...outer, level: (outer.level ?? 0) + 1 }
  if (options.level > maxLevel) return Effect.die(new RangeError(tooDeep))
  return options.level % levelsPerStep === 0 ? Effect.suspend(() => parse(input, options)) : parse(input, options)
}

/** Whether a union has several recursive members without a discriminant. Trying them all takes exponential time. */
const backtracks = (ast: AST): boolean => {
  if (ast._tag !== "Union") return false
  const structs = membersOf(ast).filter((type) => someLinked(type, SchemaAST.isSuspend))
    .map((type) => type._tag === "Objects" ? type : structOf(type))
  return structs.length > 1 && tagOf(structs, false) === undefined
}

/**
 * A short error for an input that has already failed. Repeating the full error would grow the message exponentially.
 */
const repeatedFailure = Effect.fail(new SchemaIssue.InvalidValue({ message: "Invalid value" }))

const memoized = (ast: AST, parse: Parser): Parser => {
  const needsMemo = someLinked(ast, backtracks)
  return (input, options) => {
    const memo: Options["memo"] = options.memo ?? (needsMemo ? new Map() : undefined)
    if (memo === undefined || !isObject(input)) return parse(input, options)
    const results = memo.get(ast) ?? new Map<unknown, Exit.Exit<unknown, unknown>>()
    memo.set(ast, results)
    const known = results.get(input)
    if (known !== undefined) return Exit.hasFails(known) ? repeatedFailure : known
    return Effect.onExit(parse(input, { ...options, memo }), (exit) => Effect.succeed(void results.set(input, exit)))
  }
}

const withSafeType = <A extends { readonly type: AST }>(field: A): A => changed(field, { type: stackSafe(field.type) })

/** Creates the `getParser` of a `Schema.suspend`. */
const parserOf = (ast: AST, thunk: () => AST) => (compile: (ast: AST) => Parser): Parser => {
  let parse: Parser | undefined
  return memoized(ast, trampolined((input, options) => resolved((parse ??= compile(thunk()))(input, options), input)))
}

/** Returns the properties of a schema that its copy replaces. */
const changesOf = (ast: AST): object => {
  switch (ast._tag) {
    case "Objects":
      return {
        propertySignatures: ast.propertySignatures.map(withSafeType),
        indexSignatures: ast.indexSignatures.map(withSafeType)
      }
    case "Arrays":
      return { elements: ast.elements.map(stackSafe), rest: ast.rest.map(stackSafe) }
    case "Union":
      return { types: ast.types.map(stackSafe) }
    case "Declaration":
      return { typeParameters: ast.typeParameters.map(stackSafe) }
    case "Suspend": {
      const thunk = () => stackSafe(ast.thunk())
      return holds(suspendedParsers) ? { thunk, getParser: parserOf(ast, thunk) } : { thunk }
    }
    default:
      return {}
  }
}

const safeLink = (link: SchemaAST.Link): SchemaAST.Link => {
  const decode = utcDecoderOf(link)
  return changed(link, {
    to: stackSafe(link.to),
    transformation: decode === undefined ? link.transformation : changed(link.transformation, { decode })
  })
}

const copies = new WeakMap<AST, AST>()

/** Returns a schema that decodes like `ast`. Schemas that are derived from the result are not stack-safe. */
export const stackSafe = (ast: AST): AST => {
  const known = copies.get(ast)
  if (known !== undefined) return known
  const safe = someLinked(ast, SchemaAST.isSuspend) || hasUtcString(ast)
    ? changed(ast, { ...changesOf(ast), encoding: ast.encoding?.map(safeLink) })
    : ast
  copies.set(ast, safe)
  return safe
}

/** A wrapped parser must return its input intact after it has unwound the stack. */
export const suspendedParsers: Assumption = {
  dependency: "effect",
  detail: "the parser of Schema.suspend",
  check: () => {
    unchangedResult = Object(Schema.String.ast).getParser()("", {})
    const { ast } = Schema.suspend(() => Schema.String)
    const leaf = Schema.make<Schema.Codec<unknown>>(changed(ast, { getParser: parserOf(ast, ast.thunk) }))
    const decode = Schema.decodeUnknownSync(Schema.Array(leaf))
    return [0, levelsPerStep - 1].every((level) => {
      const options: Options = { level }
      return decode(["leaf"], options)[0] === "leaf"
    })
  }
}
