/**
 * Streaming state encoder. It produces JSON in chunks, so that other fibers can run in between and only one chunk is in
 * memory at a time.
 *
 * Small collection elements are encoded in batches, and large ones individually. The concatenated chunks equal the JSON
 * that the state's schema would produce.
 */
import * as Chunk from "effect/Chunk"
import * as Predicate from "effect/Predicate"
import * as Text from "../../../shared/Text.ts"
import { isNone } from "../../schema/ast/encodedOption.ts"
import { hasField, isObject } from "../../schema/ast/shape.ts"
import { isCollection } from "../../schema/values/isCollection.ts"
import * as StrictJson from "../../schema/values/strictJson.ts"
import { canBeSplit, type Elements, type Entries, type Fields, type Plan } from "./chunkPlan.ts"

/** Lazily produces the fragments of a value's JSON. */
type Parts = Generator<string, void>

/**
 * The minimum length of every chunk but the last, in characters.
 *
 * Other fibers run between chunks. While V8's garbage collector is marking, it pauses the process for up to 5 ms per 64
 * KiB or so allocated, so encoding a chunk must allocate little.
 */
const chunkLength = 8 * 1024

/** Elements are encoded in batches of about this many characters. */
const batchLength = 8 * 1024

/**
 * Creates an encoder for a chunk plan. The encoder wraps its output in `before` and `after`. The value must not change
 * until the last chunk has been consumed.
 */
export const make = (plan: Plan, before = "", after = "") =>
  function*(value: unknown): Generator<Uint8Array, void> {
    let text = before
    for (const part of write(plan, value)) {
      text += part
      if (text.length < chunkLength) continue
      yield Text.encode(text)
      text = ""
    }
    if (text + after !== "") yield Text.encode(text + after)
  }

export function* write(plan: Plan, value: unknown): Parts {
  switch (plan._tag) {
    case "Whole":
      return yield StrictJson.write(plan.codec.encode(value))
    case "Nullable":
      if (value === null || value === undefined) return yield StrictJson.write(plan.nullish.encode(value))
      if (plan.isOption !== true) return yield* write(plan.value, value)
      if (isNone(value)) return yield StrictJson.write(plan.nullish.encode(value))
      return yield* write(plan.value, Object(value).value)
    case "Tagged": {
      const variant = plan.variants.get(Object(value)[plan.name])
      if (variant === undefined) return yield StrictJson.write(plan.other.encode(value))
      return yield* write(variant, value)
    }
    case "Instance":
      return yield* writeFields(plan.struct, pick(Object(plan.codec.encode(value)), plan.struct.names))
    case "Pair": {
      const [key, element]: ReadonlyArray<unknown> = Array.isArray(value) ? value : []
      yield `[${StrictJson.write(plan.key.encode(key))},`
      yield* write(plan.value, element)
      return yield "]"
    }
    case "Elements":
      return yield* writeElements(plan, value)
    case "Entries":
      return yield* writeEntries(plan, value)
    case "Fields":
      return yield* writeFields(plan, value)
  }
}

function* writeElements({ codec, element }: Elements, value: unknown): Parts {
  const encode = (elements: ReadonlyArray<unknown>) => StrictJson.write(codec.encode(elements))
  const writeOne = (one: unknown) => write(element, one)
  yield "["
  yield* inBatches(Predicate.isIterable(value) ? value : [], encode, canBeSplit(element) ? writeOne : undefined)
  yield "]"
}

function* writeEntries({ codec, value: plan }: Entries, value: unknown): Parts {
  const encode = (entries: ReadonlyArray<readonly [string, unknown]>) =>
    StrictJson.write(codec.encode(Object.fromEntries(entries)))
  function* writeOne([name, element]: readonly [string, unknown]): Parts {
    yield `${JSON.stringify(name)}:`
    yield* write(plan, element)
  }
  yield "{"
  yield* inBatches(entriesOf(value), encode, canBeSplit(plan) ? writeOne : undefined)
  yield "}"
}

/** Iterates over the fields without building an array of all entries. */
function* entriesOf(value: unknown): Generator<readonly [string, unknown], void> {
  const record = Object(value)
  for (const name of Object.keys(record)) yield [name, record[name]]
}

/** Encodes small elements in batches, and each large one with `writeOne`. The caller adds the brackets. */
function* inBatches<A>(
  elements: Iterable<A>,
  encode: (batch: ReadonlyArray<A>) => string,
  writeOne: ((element: A) => Parts) | undefined
): Parts {
  let before = ""
  let batch: Array<A> = []
  let length = 0
  for (const element of elements) {
    const own = lengthOf(element, batchLength)
    const isLarge = writeOne !== undefined && own >= batchLength
    if (batch.length > 0 && (isLarge || length >= batchLength)) {
      yield before + encode(batch).slice(1, -1)
      before = ","
      batch = []
      length = 0
    }
    if (isLarge) {
      yield before
      yield* writeOne(element)
      before = ","
    } else {
      batch.push(element)
      length += own
    }
  }
  if (batch.length > 0) yield before + encode(batch).slice(1, -1)
}

/**
 * Returns a struct's small fields. Their codec would treat a large field as undeclared. Each union would then select
 * its first matching member, which may drop fields.
 */
export const smallFieldsOf = (struct: unknown, { isSmallUnfiltered, large, names }: Fields): unknown => {
  if (!isObject(struct) || isSmallUnfiltered === true) return struct
  return pick(struct, names.filter((name) => !large.has(name)))
}

/** Copies these fields to a plain object, even if they are inherited. */
const pick = (struct: object, names: ReadonlyArray<string>): object =>
  Object.fromEntries(names.filter((name) => hasField(struct, name)).map((name) => [name, Reflect.get(struct, name)]))

function* writeFields(struct: Fields, value: unknown): Parts {
  const { defaults, large, names, small } = struct
  const fields = Object(value)
  const others = Object(small.encode(smallFieldsOf(value, struct)))
  let before = "{"
  for (const name of names) {
    // A `None` may omit its key, so it is encoded in a struct.
    const none = isNone(fields[name]) ? defaults.get(name)?.encode({ [name]: fields[name] }) : undefined
    const [plan, encoded] = none === undefined ? [large.get(name), others] : [undefined, Object(none)]
    if (!Object.hasOwn(plan === undefined ? encoded : fields, name)) continue
    yield `${before}${JSON.stringify(name)}:`
    if (plan === undefined) yield StrictJson.write(encoded[name])
    else yield* write(plan, fields[name])
    before = ","
  }
  yield before === "{" ? "{}" : "}"
}

/** Tests for an iterator first. Effect's type guards test string keys, which plain data may have too. */
const hasElements = (value: object): value is Iterable<unknown> =>
  Symbol.iterator in value && (isCollection(value) || Chunk.isChunk(value))

/** Estimates the length of a value's JSON in characters, stopping at `max`. */
export const lengthOf = (value: unknown, max: number, depth = maxDepth): number => {
  if (typeof value === "string") return value.length + 3
  if (typeof value !== "object" || value === null || depth === 0) return 8
  if (ArrayBuffer.isView(value)) return value.byteLength * 2
  let length = 8
  // Arrays have their own loop, which allocates nothing.
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length && length < max; index++) {
      length += 8 + lengthOf(value[index], max - length, depth - 1)
    }
  } else if (hasElements(value)) {
    for (const element of value) {
      length += 8 + lengthOf(element, max - length, depth - 1)
      if (length >= max) break
    }
  } else {
    const fields: Readonly<Record<string, unknown>> = Object(value)
    // `for…in` is slow if the prototype has enumerable members, as those of Effect's dates and classes do.
    for (const name of Object.keys(fields)) {
      length += 8 + lengthOf(fields[name], max - length, depth - 1)
      if (length >= max) break
    }
  }
  return length
}

/** The depth limit of `lengthOf`, because a value may be cyclic. */
const maxDepth = 32
