/**
 * Validates the state for log entries from before the capability `effect-raft/normalized-states`. It checks the changed
 * parts of a state, and keeps them as the handler returned them.
 *
 * **Frozen.** Replay must accept and reject the same states as older versions, even where those versions were
 * wrong. `test/compatible/verdicts.compat.test.ts` compares the results with those of the last release.
 */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as KnownFields from "../../schema/ast/knownFields.ts"
import { canGrow, isObject, type Of, shapeOf } from "../../schema/ast/shape.ts"
import * as CompiledParsers from "../../schema/codec/parsers/compiledParsers.ts"
import { newMembers } from "../../sortedMap/arrayDiff.ts"
import * as RoundTripCheck from "../normalize/roundTripCheck.ts"
import { type Accept, Rejection } from "../normalize/stateRule.ts"
import { changesOf } from "./changes.ts"
import * as StripUnknownFields from "./stripUnknownFields.ts"
import * as ValueCheck from "./valueCheck.ts"

/**
 * Checks the parts of `after` that differ from `before`. Returns an error message if a snapshot would not restore one
 * of them. If a part only fails a schema check, calls `onInvalid` instead.
 */
export type Check = (before: unknown, after: unknown, onInvalid: (reason: string) => void) => string | undefined

/** Creates the rule for a schema. */
export const rule = (ast: SchemaAST.AST): Accept => {
  let lostField: string | undefined
  const check = make(ast)
  const strip = StripUnknownFields.make(ast, (lost) => void (lostField = lost))
  return (before, after, findings) => {
    let hasUnknownField = false
    const error = check(before, after, (reason) => {
      if (reason === ValueCheck.hasUnknownField) hasUnknownField = true
      else findings.invalid = reason
    })
    if (error !== undefined) throw new Rejection(error)
    if (!hasUnknownField) return after
    lostField = undefined
    const kept = strip(before, after)
    findings.lostField ??= lostField
    return kept
  }
}

/** Creates the check for the changed parts of a value. */
export const make = (ast: SchemaAST.AST): Check => {
  const isWhole = !canGrow(ast) && (ast._tag !== "Objects" || RoundTripCheck.alwaysRoundTrips(ast))
  const check = isWhole ? undefined : ofParts(ast)
  if (check === undefined) {
    const test = ValueCheck.make(ast)
    return (before, after, onInvalid) => after === before ? undefined : test(after, onInvalid)
  }
  const own = RoundTripCheck.ownChecks(ast)
  return (before, after, onInvalid) => {
    if (after === before) return undefined
    const error = check(before, after, onInvalid)
    const invalid = error === undefined ? own?.(after) : undefined
    if (invalid !== undefined) onInvalid(invalid)
    return error
  }
}

const ofParts = (ast: SchemaAST.AST): Check | undefined => {
  const shape = shapeOf(ast)
  switch (shape._tag) {
    case "Struct":
      return ofStruct(shape)
    case "Record":
      return ofRecord(shape)
    case "Array":
      return ofArray(shape)
    case "Collection":
      return ofCollection(shape)
    case "Option":
      return ofOption(make(shape.value))
    case "Class":
      return ofClass(ast, shape.struct)
    case "Union":
      return ofUnion(shape, ValueCheck.make(ast))
    case "Opaque":
      return undefined
  }
}

const within = (name: string, found: string | undefined): string | undefined =>
  found === undefined ? undefined : `${name}: ${found}`

/** Returns the first problem that `find` reports. */
const firstOf = <A>(all: Iterable<A>, find: (each: A) => string | undefined): string | undefined => {
  for (const each of all) {
    const found = find(each)
    if (found !== undefined) return found
  }
  return undefined
}

interface Field {
  readonly name: string
  readonly isOptional: boolean
  readonly check: Check
}

/**
 * One test covers all simple fields, such as strings and numbers. Each remaining field is checked only if it changed. A
 * collection checks its own elements. A field such as a date is tested as `{ [name]: value }`, so that the error
 * message names the field.
 */
const ofStruct = ({ fields: propertySignatures }: Of<"Struct">): Check => {
  const isSimple = ({ type }: SchemaAST.PropertySignature) => RoundTripCheck.alwaysRoundTrips(type) && !canGrow(type)
  // This test receives the whole struct. The other fields are checked below.
  const known = propertySignatures.map((each) =>
    isSimple(each) ? each : new SchemaAST.PropertySignature(each.name, Schema.Any.ast)
  )
  const testSimple = ValueCheck.make(
    new SchemaAST.Objects(propertySignatures.filter(isSimple), []),
    KnownFields.make(new SchemaAST.Objects(known, []))
  )
  const fields = propertySignatures.filter((each) => !isSimple(each)).map((signature): Field => {
    const name = String(signature.name)
    const isOptional = SchemaAST.isOptional(signature.type)
    if (canGrow(signature.type)) {
      const check = make(signature.type)
      return { name, isOptional, check: (...values) => within(name, check(...values)) }
    }
    const test = ValueCheck.make(new SchemaAST.Objects([signature], []))
    return { name, isOptional, check: (_, value, onInvalid) => test({ [name]: value }, onInvalid) }
  })
  return (before, after, onInvalid) => {
    if (!isObject(after)) return "is not a struct"
    const old = Object(before)
    const value = Object(after)
    return firstOf(fields, ({ check, isOptional, name }) => {
      if (!Object.hasOwn(value, name)) return isOptional ? undefined : `${name}: is missing`
      return value[name] === old[name] ? undefined : check(old[name], value[name], onInvalid)
    }) ?? testSimple(after, onInvalid)
  }
}

const ofRecord = ({ key, value }: Of<"Record">): Check => {
  const testName = key.checks === undefined ? undefined : ValueCheck.make(key)
  const check = make(value)
  return (before, after, onInvalid) => {
    if (!isObject(after)) return "is not a record"
    const old = Object(before)
    const record = Object(after)
    return firstOf(Object.keys(record), (name) => {
      if (record[name] === old[name]) return undefined
      return within(name, testName?.(name, onInvalid) ?? check(old[name], record[name], onInvalid))
    })
  }
}

const ofArray = ({ elements, rest }: Of<"Array">): Check => {
  const checks = elements.map(make)
  const { length } = checks
  const check = rest && make(rest)
  return (before, after, onInvalid) => {
    if (!Array.isArray(after)) return "is not an Array"
    if (after.length < length || (check === undefined && after.length > length)) return `has ${after.length} elements`
    const old: ReadonlyArray<unknown> = Array.isArray(before) ? before : []
    const found = firstOf(checks.entries(), ([index, each]) => each(old[index], after[index], onInvalid))
    if (found !== undefined || check === undefined) return found
    const changes = length === 0 ? newMembers(old, after) : newMembers(old.slice(length), after.slice(length))
    return firstOf(changes, ([one, other]) => check(one, other, onInvalid))
  }
}

const ofUnion = ({ indexOf, members }: Of<"Union">, test: ValueCheck.Test): Check => {
  const checks = members.map(make)
  return (before, after, onInvalid) => {
    const check = checks[indexOf(after)]
    return check === undefined ? test(after, onInvalid) : check(before, after, onInvalid)
  }
}

const ofCollection = ({ key, kind, value }: Of<"Collection">): Check => {
  const check = value === undefined ? make(key) : ofPair(ValueCheck.make(key), make(value))
  return (before, after, onInvalid) => {
    const changes = changesOf(kind, before, after)
    return changes === undefined ? `is not a ${kind}` : firstOf(changes, ([old, one]) => check(old, one, onInvalid))
  }
}

const ofPair = (testKey: ValueCheck.Test, check: Check): Check => (before, after, onInvalid) => {
  const [key, value]: ReadonlyArray<unknown> = Array.isArray(after) ? after : []
  return testKey(key, onInvalid) ?? check(Array.isArray(before) ? before[1] : undefined, value, onInvalid)
}

const ofOption = (check: Check): Check => (before, after, onInvalid) => {
  if (!Option.isOption(after)) return "is not an Option"
  const old = Option.isOption(before) ? Option.getOrUndefined(before) : undefined
  return Option.isSome(after) ? check(old, after.value, onInvalid) : undefined
}

const ofClass = (ast: SchemaAST.AST, struct: SchemaAST.Objects): Check => {
  const isInstance = CompiledParsers.guard(Schema.make(ast))
  const test = ValueCheck.make(ast)
  const check = make(struct)
  const { length } = struct.propertySignatures
  return (before, after, onInvalid) =>
    // Test the instance as a whole if it has more fields than its schema, because the extra fields are not encoded.
    isInstance(after) && Object.keys(Object(after)).length <= length
      ? check(before, after, onInvalid)
      : test(after, onInvalid)
}
