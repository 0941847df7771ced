/** Writes a state as JSON lines; see `Operator.StateExport`. */
import * as Text from "../../shared/Text.ts"
import { abridged, complete, type Fragments, stepLength, textOf } from "./stateJson.ts"
import { collectionsIn, type Located, type Typed } from "./stateTree.ts"

function* linesOf(header: object, state: Typed, collections: ReadonlyArray<Located>): Fragments {
  yield `${JSON.stringify(header).slice(0, -1)},"state":`
  yield* abridged(state, { replace: ({ layout }) => layout === "object" ? "{}" : "[]" })
  yield "}\n"
  for (const { collection: { keyAst, rowAst, rows }, path } of collections) {
    const start = `{"path":${JSON.stringify(path)},"key":`
    for (const [key, value] of rows()) {
      yield `${start}${textOf(keyAst, key)},"value":`
      yield* complete(rowAst, value)
      yield "}\n"
    }
  }
}

function* inChunks(fragments: Fragments): Generator<Uint8Array, void> {
  let text = ""
  for (const fragment of fragments) {
    text += fragment
    if (text.length < stepLength) continue
    yield Text.encode(text)
    text = ""
  }
  yield Text.encode(text)
}

/** A chunk is encoded only when it is requested. */
export const make = (service: string, asOf: number, state: Typed) => {
  const collections = collectionsIn(state)
  const rows = collections.reduce((sum, { collection }) => sum + collection.size(), 0)
  return { rows, chunks: inChunks(linesOf({ service, asOf, rows }, state, collections)) }
}
