/**
 * The state of a service in a snapshot, and in the snapshots of earlier releases.
 *
 * The first version of a state is plain JSON. A later one is wrapped in an object with its number, so that each release
 * recognizes what it reads: a schema may accept the JSON of another version and lose half of it.
 */
import * as Checksum from "../../../shared/Checksum.ts"
import * as Text from "../../../shared/Text.ts"
import type { KeptState } from "../../../StateMachine.ts"
import { lineOf, messageOf } from "../../primitives/defects.ts"
import { type Codecs, Unsupported } from "../codec/codecs.ts"
import { noState } from "../determinism/stateCheck.ts"
import { Gate } from "../determinism/stripUnknownFields.ts"
import { isExhaustion } from "../resourceErrors.ts"
import type { Form } from "../snapshot/chunkPlan.ts"
import type { JsonScanner, Reading } from "../snapshot/jsonScanner.ts"
import * as StreamingDecoder from "../snapshot/streamingDecoder.ts"
import * as StreamingEncoder from "../snapshot/streamingEncoder.ts"

/** An earlier version of the state, and the function that makes the current state of it. */
export interface Earlier {
  readonly form: Form
  readonly migrate: (state: unknown) => unknown
}

export interface StateCodec {
  /** Encodes the state piece by piece, as the caller takes the pieces. */
  readonly encode: (state: unknown) => Iterable<Uint8Array>
  /** Keeps a state, to compare it with that of other nodes. */
  readonly keep: (state: unknown) => KeptState
  /** Decodes the state from pieces as they arrive. */
  readonly decode: (source: JsonScanner) => Reading<unknown>
  /** Decodes the state, too, but leaves the bytes behind it to the caller. */
  readonly read: (source: JsonScanner) => Reading<unknown>
}

const opening = `{"effect-raft/state":`

interface Service {
  readonly id: string
  readonly codecs: Pick<Codecs, "checkState" | "settle" | "state" | "stateForm">
}

/** `earlier` has one entry for each version before the current one, the first version first. */
export const make = (
  { codecs, id }: Service,
  earlier: ReadonlyArray<Earlier>
): StateCodec => {
  const { state: current, stateForm } = codecs
  const pieces = earlier.length === 0
    ? StreamingEncoder.make(current)
    : StreamingEncoder.make(current, `${opening}${earlier.length + 1},"value":`, "}")
  const versions = [...earlier, { form: current, migrate: (state: unknown) => state }]
  const newest = versions.length
  const migrate = (earlier: Earlier, version: number, state: unknown): unknown => {
    const what = `the function for version ${version} of the state in \`earlier\``
    try {
      const gate = new Gate(codecs)
      const accepted = gate.accept(noState, earlier.migrate(state))
      if (gate.fault === undefined) return accepted
      throw new Unsupported(`${what} returned a state that does not fit: ${gate.fault}. Correct it in a new release`)
    } catch (cause) {
      if (cause instanceof Unsupported || isExhaustion(cause)) throw cause
      throw new Unsupported(`${what} threw: ${messageOf(cause)}. Correct it in a new release`, { cause })
    }
  }
  function* read(source: JsonScanner): Reading<unknown> {
    const isWrapped = yield* source.startsWith(opening)
    const version = isWrapped ? yield* readVersion(source) : 1
    const found = versions[version - 1]
    if (found === undefined) {
      throw new Unsupported(
        `it has version ${version} of the state, and this release knows ${newest}. Start the node with a newer release`
      )
    }
    const state = yield* StreamingDecoder.read(found.form, source)
    if (isWrapped) yield* source.expect("}")
    return version === newest ? state : migrate(found, version, state)
  }
  const form = `${Checksum.crc32(Text.encode(`${id} ${newest} ${stateForm}`))}`
  function* encode(state: unknown): Iterable<Uint8Array> {
    try {
      yield* pieces(state)
    } catch (cause) {
      throw new TypeError(`the state of ${id} cannot be written: ${lineOf(cause)}`, { cause })
    }
  }
  return {
    encode,
    keep: (state) => ({ form, bytes: () => encode(state) }),
    read,
    *decode(source) {
      const state = yield* read(source)
      yield* source.finish()
      return state
    }
  }
}

function* readVersion(source: JsonScanner): Reading<number> {
  yield* source.expect("{")
  yield* source.value()
  yield* source.expect(":")
  const version: unknown = JSON.parse(yield* source.value())
  yield* source.expect(",")
  yield* source.value()
  yield* source.expect(":")
  return Number(version)
}
