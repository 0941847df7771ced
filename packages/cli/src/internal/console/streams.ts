/** The console's standard input and output. They are Node streams, because `node:readline` needs those. */
import * as Context from "effect/Context"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import type { Readable, Writable } from "node:stream"

export interface Streams {
  readonly input: Readable & { readonly isTTY?: boolean }
  readonly output: Writable & { readonly isTTY?: boolean }
  /**
   * The stream for the shell's prompts. It is separate from `output`, so that redirected results contain no prompts.
   */
  readonly prompts: Writable & { readonly isTTY?: boolean }
}

/** The console's streams. Tests override them. */
export const Streams = Context.Reference<Streams>("@effect-raft/cli/Streams", {
  defaultValue: () => ({ input: process.stdin, output: process.stdout, prompts: process.stderr })
})

/** The output is closed or full. `main.ts` prints the cause, except for EPIPE. */
export class OutputFailed extends Data.TaggedError("OutputFailed") {}

/** Completes once the text is written, so that a slow reader slows the query down. */
export const write = (output: Writable, text: string | Uint8Array): Effect.Effect<void, OutputFailed> =>
  Effect.callback((resume) => {
    output.write(text, (error) => resume(error ? Effect.fail(new OutputFailed()) : Effect.void))
  })
