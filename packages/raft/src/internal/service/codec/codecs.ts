/**
 * Encodes and decodes the commands of a typed service for the log, and its state for snapshots.
 *
 * Both are JSON, derived from the schemas: people can read it, and it does not depend on the version of this library. A
 * command is `[tag, payload]`. Payloads from the log are checked by their schema.
 *
 * A command of another release may be unknown here, or have a payload that does not fit. A node that skipped it would
 * no longer have the state of the others. So decoding throws `Unsupported`, and the node applies nothing more. Bytes
 * that no release has written cause an ordinary error.
 */
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import * as Text from "../../../shared/Text.ts"
import { lineOf } from "../../primitives/defects.ts"
import type { Check } from "../determinism/incrementalCheck.ts"
import * as RoundTripCheck from "../determinism/roundTripCheck.ts"
import { confusesNumbers } from "../determinism/schemaCheck.ts"
import * as StateCheck from "../determinism/stateCheck.ts"
import * as StripUnknownFields from "../determinism/stripUnknownFields.ts"
import { isExhaustion } from "../resourceErrors.ts"
import * as ChunkPlan from "../snapshot/chunkPlan.ts"
import * as CompiledParsers from "./compiledParsers.ts"
import { isTooDeep, tooDeep } from "./depthLimit.ts"
import * as FastCommandCodec from "./fastCommandCodec.ts"
import { idOf, isTrusted, isUnbounded, partsOf } from "./schemaAst.ts"
import * as StrictDecoder from "./strictDecoder.ts"

// Describes how a schema writes its values. Members compare their states only if both have the same description: the
// next release of a service may write an equal state in another way.

/** Describes the JSON of a schema, and its collections: two of them may have the same JSON in another order. */
const describe = (schema: Schema.Codec<unknown, unknown>): string =>
  `${jsonOf(Schema.toEncoded(Schema.toCodecJson(schema)).ast, [])} ${typesOf(schema.ast, new Set()).join()}`

/** `above` are the schemas around this one: it may contain itself. */
const jsonOf = (ast: SchemaAST.AST, above: ReadonlyArray<SchemaAST.AST>): string => {
  if (above.includes(ast)) return `^${above.indexOf(ast)}`
  const all = (parts: ReadonlyArray<SchemaAST.AST>) => parts.map((part) => jsonOf(part, [...above, ast])).join()
  switch (ast._tag) {
    case "Objects":
      return `{${ast.propertySignatures.map(({ name }) => JSON.stringify(String(name))).join()}:${all(partsOf(ast))}}`
    case "Arrays":
      return `[${ast.elements.length}:${all(partsOf(ast))}]`
    case "Union":
      return `(${all(ast.types)})`
    case "Suspend":
      return jsonOf(ast.thunk(), above)
    case "Literal":
      return JSON.stringify(String(ast.literal))
    default:
      return ast._tag
  }
}

const typesOf = (ast: SchemaAST.AST, seen: Set<SchemaAST.AST>): ReadonlyArray<string> => {
  if (seen.has(ast)) return []
  seen.add(ast)
  const id = idOf(ast)
  return [...id === undefined ? [] : [String(id)], ...partsOf(ast).flatMap((part) => typesOf(part, seen))]
}

type Codec = Schema.Codec<unknown, unknown>

interface Definition {
  readonly state: Codec
  readonly commands: Readonly<Record<string, { readonly payload: Codec }>>
  /** Names a command for the caller, with its service. */
  readonly nameOf?: (tag: string) => string
}

export interface Codecs {
  readonly encodeCommand: (tag: string, payload: unknown) => string
  readonly decodeCommand: (text: string) => readonly [tag: string, payload: unknown]
  /**
   * Decodes the command that stands in the bytes from `start` to `end`, if it has only numbers and booleans. Returns
   * undefined if `decodeCommand` must do it. Saves the text, and half of the time.
   */
  readonly readCommand: (
    bytes: Uint8Array,
    start: number,
    end: number
  ) => readonly [tag: string, payload: unknown] | undefined
  /**
   * Decodes a payload that another program has sent for the log. Throws `Unsupported` if it has something that this
   * release does not know, and a `TypeError` if it can never come into the log.
   */
  readonly acceptPayload: (tag: string, json: unknown) => unknown
  /** Returns the command with a payload that `acceptPayload` has accepted, as the log stores it. */
  readonly writeAccepted: (tag: string, json: unknown) => string
  /** Returns the name of a command in the log; undefined if it is none. */
  readonly tagOf: (command: Uint8Array) => string | undefined
  /**
   * Returns why a new state would not come back from a snapshot as it is; undefined if it would. Calls `onInvalid` if
   * it fails a check of its schema.
   */
  readonly checkState: Check
  /** Corrects what `checkState` has reported as `unsettled`. */
  readonly settle: StripUnknownFields.Settle
  /** How the state is written in a snapshot. */
  readonly state: ChunkPlan.Form
  /** Describes how the state is written. */
  readonly stateForm: string
}

/** The log or the snapshot was written by a release whose commands or state this one does not know. */
export class Unsupported extends Error {}

interface Command {
  readonly tag: string
  /** Quicker than `JSON`, for payloads of numbers and booleans. */
  readonly plain: FastCommandCodec.FastCommandCodec | undefined
  readonly name: string
  readonly encode: (payload: unknown) => unknown
  readonly decode: CompiledParsers.Parse
  readonly isTrusted: boolean
  /** Finds numbers that would arrive as texts, and the other way round; undefined if there can be none. */
  readonly test: RoundTripCheck.Test | undefined
  /** Payloads can be nested as deeply as the caller likes. */
  readonly isUnbounded: boolean
}

/** Returns the beginning of a command's JSON. To look this up is faster than to parse the name of each command. */
const headOf = (tag: string): string => `[${JSON.stringify(tag)},`

/** Parses a command whose head is unknown, for example because its tag contains a comma. */
export const parse = (text: string): readonly [tag: string, payload: unknown] => {
  const json: unknown = JSON.parse(text)
  if (!Array.isArray(json) || json.length !== 2) throw new Error("the log holds an entry that is not a command")
  const [tag, payload]: ReadonlyArray<unknown> = json
  if (typeof tag !== "string") throw new Error("the log holds a command without a name")
  return [tag, payload]
}

const unknown = (tag: string): Unsupported =>
  new Unsupported(
    `this release has no command ${tag}. Start the node with a release that has it; ` +
      `a command can be removed once no node's log contains it`
  )

/** Says in whose payload there is a field of another release, and where. */
const unknownField = (name: string, { message }: StrictDecoder.UnknownField): string =>
  `the payload of ${name} has a field that this release does not know: ${message}`

const decodePayload = ({ decode, tag }: Command, json: unknown): unknown => {
  try {
    return decode(json)
  } catch (error) {
    if (isExhaustion(error)) throw error
    throw new Unsupported(
      error instanceof StrictDecoder.UnknownField
        ? `${unknownField(tag, error)}. Start the node with a release that has it; ` +
          `a field can be removed once no node's log contains it`
        : `the payload of ${tag} does not fit its schema (${lineOf(error)}). ` +
          `Start the node with a release that accepts it, for example with an optional field`
    )
  }
}

const acceptPayload = (command: Command | undefined, tag: string, json: unknown): unknown => {
  if (command === undefined) throw unknown(tag)
  const { decode, isUnbounded, name } = command
  if (isUnbounded && isTooDeep(json)) throw new TypeError(`the payload of ${name} is refused: ${tooDeep}`)
  try {
    return decode(json)
  } catch (cause) {
    if (cause instanceof StrictDecoder.UnknownField) throw new Unsupported(unknownField(name, cause))
    throw new TypeError(`the payload of ${name} does not fit its schema: ${lineOf(cause)}`, { cause })
  }
}

const encodePayload = ({ encode, name }: Command, payload: unknown): unknown => {
  try {
    return encode(payload)
  } catch (cause) {
    throw new TypeError(`the payload of ${name} does not fit its schema: ${lineOf(cause)}`, { cause })
  }
}

/** Throws if nodes could not read the payload back from the log. Then nothing is written. */
const encodeCommand = (command: Command | undefined, tag: string, payload: unknown): string => {
  if (command === undefined) throw new Error(`the service has no command ${tag}`)
  const plain = command.plain?.write(payload)
  if (plain !== undefined) return plain
  if (command.isUnbounded && isTooDeep(payload)) {
    throw new TypeError(`the payload of ${command.name} was not written to the log: ${tooDeep}`)
  }
  const json = encodePayload(command, payload)
  const change = command.test?.(payload, () => {})
  if (change !== undefined) throw new TypeError(`the payload of ${command.name} was not written to the log: ${change}`)
  const text = JSON.stringify([tag, json])
  if (command.isTrusted) return text
  try {
    const [, read]: ReadonlyArray<unknown> = JSON.parse(text)
    command.decode(read)
    return text
  } catch (cause) {
    throw new TypeError(
      `the payload of ${command.name} was not written to the log, for its schema could not read it there: ${
        lineOf(cause)
      }`,
      { cause }
    )
  }
}

export const make = ({ commands, nameOf = (tag) => tag, state }: Definition): Codecs => {
  const byTag = new Map<string, Command>()
  const byHead = new Map<string, Command>()
  /** The plain command that was read last. */
  let last: Command | undefined
  for (const [tag, { payload }] of Object.entries(commands)) {
    const codec = Schema.toCodecJson(payload)
    const head = headOf(tag)
    const command = {
      tag,
      plain: FastCommandCodec.make(head, payload),
      name: nameOf(tag),
      encode: CompiledParsers.encoder(codec),
      decode: StrictDecoder.decoder(payload),
      isTrusted: isTrusted(payload.ast),
      test: confusesNumbers(payload.ast) ? RoundTripCheck.make(payload.ast) : undefined,
      isUnbounded: isUnbounded(payload.ast)
    }
    byTag.set(tag, command)
    byHead.set(head, command)
  }
  const plain = [...byTag.values()].filter((command) => command.plain !== undefined)
  return {
    encodeCommand: (tag, payload) => encodeCommand(byTag.get(tag), tag, payload),
    decodeCommand: (text) => {
      const start = text.indexOf(",") + 1
      const known = byHead.get(text.slice(0, start))
      if (known !== undefined && text.endsWith("]")) {
        return [known.tag, decodePayload(known, JSON.parse(text.slice(start, -1)))]
      }
      const [tag, payload] = parse(text)
      const command = byTag.get(tag)
      if (command === undefined) throw unknown(tag)
      return [tag, decodePayload(command, payload)]
    },
    readCommand: (bytes, start, end) => {
      // Quicker: most commands have the name of the one before.
      const again = last?.plain?.read(bytes, start, end)
      if (last !== undefined && again !== undefined) return [last.tag, again]
      for (const command of plain) {
        const payload = command.plain?.read(bytes, start, end)
        if (payload === undefined) continue
        last = command
        return [command.tag, payload]
      }
      return undefined
    },
    acceptPayload: (tag, json) => acceptPayload(byTag.get(tag), tag, json),
    writeAccepted: (tag, json) => byTag.get(tag)?.plain?.write(json) ?? JSON.stringify([tag, json]),
    tagOf: (command) => {
      try {
        return parse(Text.decode(command))[0]
      } catch {
        return undefined
      }
    },
    checkState: StateCheck.make(state.ast),
    settle: StripUnknownFields.make(state.ast),
    state: ChunkPlan.make(state.ast),
    stateForm: describe(state)
  }
}
