/**
 * Encodes a state as JSON piece by piece, so that other fibers run in between and memory holds one piece at a time.
 *
 * It encodes the members of collections a few at a time, and a large member by itself. Joined, the pieces are the JSON
 * that the schema of the whole state gives.
 */
import * as Predicate from "effect/Predicate"
import * as Text from "../../../shared/Text.ts"
import { isCollection } from "../codec/isCollection.ts"
import * as StrictJson from "../codec/strictJson.ts"
import type { Entries, Fields, Form, Members } from "./chunkPlan.ts"

/** Produces the JSON of a value part by part, as the caller takes the parts. */
type Parts = Generator<string, void>

/**
 * The least number of characters in a piece, except for the last one.
 *
 * Others run between two pieces. While V8 marks garbage, it holds the program for up to 5 ms each time that this has
 * allocated some 64 KiB, so a piece must not take much memory to encode.
 */
const pieceLength = 8 * 1024

/** Members are encoded together until they have about this many characters. */
const batchLength = 8 * 1024

/**
 * Makes the function that encodes values of the form, between `before` and `after`. A value must not change until its
 * last piece is taken.
 */
export const make = (form: Form, before = "", after = "") =>
  function*(value: unknown): Generator<Uint8Array, void> {
    let text = before
    for (const part of write(form, value)) {
      text += part
      if (text.length < pieceLength) continue
      yield Text.encode(text)
      text = ""
    }
    if (text + after !== "") yield Text.encode(text + after)
  }

function* write(form: Form, value: unknown): Parts {
  switch (form._tag) {
    case "Whole":
      return yield StrictJson.write(form.codec.encode(value))
    case "Perhaps":
      if (value === null || value === undefined) return yield StrictJson.write(form.nothing.encode(value))
      return yield* write(form.value, value)
    case "Pair": {
      const [key, member]: ReadonlyArray<unknown> = Array.isArray(value) ? value : []
      yield `[${StrictJson.write(form.key.encode(key))},`
      yield* write(form.value, member)
      return yield "]"
    }
    case "Members":
      return yield* writeMembers(form, value)
    case "Entries":
      return yield* writeEntries(form, value)
    case "Fields":
      return yield* writeFields(form, value)
  }
}

function* writeMembers({ codec, member }: Members, value: unknown): Parts {
  const encode = (members: ReadonlyArray<unknown>) => StrictJson.write(codec.encode(members))
  const writeOne = (one: unknown) => write(member, one)
  yield "["
  yield* inBatches(Predicate.isIterable(value) ? value : [], encode, isWhole(member) ? undefined : writeOne)
  yield "]"
}

function* writeEntries({ codec, value: form }: Entries, value: unknown): Parts {
  const encode = (entries: ReadonlyArray<readonly [string, unknown]>) =>
    StrictJson.write(codec.encode(Object.fromEntries(entries)))
  function* writeOne([name, member]: readonly [string, unknown]): Parts {
    yield `${JSON.stringify(name)}:`
    yield* write(form, member)
  }
  yield "{"
  yield* inBatches(entriesOf(value), encode, isWhole(form) ? undefined : writeOne)
  yield "}"
}

/** Walks through the fields without an array of them all. */
function* entriesOf(value: unknown): Generator<readonly [string, unknown], void> {
  const record = Object(value)
  for (const name of Object.keys(record)) yield [name, record[name]]
}

const isWhole = (form: Form): boolean => form._tag === "Whole" || (form._tag === "Pair" && form.value._tag === "Whole")

/** Encodes small members together, and each large one by `writeOne`. The caller adds the brackets. */
function* inBatches<A>(
  members: Iterable<A>,
  encode: (batch: ReadonlyArray<A>) => string,
  writeOne: ((member: A) => Parts) | undefined
): Parts {
  let before = ""
  let batch: Array<A> = []
  let length = 0
  for (const member of members) {
    const own = lengthOf(member, batchLength)
    const isLarge = writeOne !== undefined && own >= batchLength
    if (batch.length > 0 && (isLarge || length >= batchLength)) {
      yield before + encode(batch).slice(1, -1)
      before = ","
      batch = []
      length = 0
    }
    if (isLarge) {
      yield before
      yield* writeOne(member)
      before = ","
    } else {
      batch.push(member)
      length += own
    }
  }
  if (batch.length > 0) yield before + encode(batch).slice(1, -1)
}

function* writeFields({ large, names, small }: Fields, value: unknown): Parts {
  const fields = Object(value)
  const others = Object(small.encode(value))
  let before = "{"
  for (const name of names) {
    const form = large.get(name)
    if (!Object.hasOwn(form === undefined ? others : fields, name)) continue
    yield `${before}${JSON.stringify(name)}:`
    if (form === undefined) yield StrictJson.write(others[name])
    else yield* write(form, fields[name])
    before = ","
  }
  yield before === "{" ? "{}" : "}"
}

/** Estimates how many characters the JSON of a value has; stops at `most`. */
export const lengthOf = (value: unknown, most: number, depth = maxDepth): number => {
  if (typeof value === "string") return value.length + 3
  if (typeof value !== "object" || value === null || depth === 0) return 8
  if (ArrayBuffer.isView(value)) return value.byteLength * 2
  let length = 8
  for (const member of isCollection(value) ? value : Object.values(value)) {
    length += 8 + lengthOf(member, most - length, depth - 1)
    if (length >= most) return length
  }
  return length
}

/** How many levels `lengthOf` looks at. A value may contain itself. */
const maxDepth = 32
