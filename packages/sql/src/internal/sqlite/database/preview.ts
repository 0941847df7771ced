/** Which commands can run while they are replicated, and their result. See `member/backend/writePreview.ts`. */
import type { Command, Reply, Step } from "../../statements/protocol/statement.ts"

/** The reply that a standalone write gets if it directly follows the entry `base`. */
export interface Preview {
  readonly base: number
  readonly reply: Reply
}

/** The maximum size of a previewed command, and of its result, because each crosses the writer's pipe twice. */
export const maxPreviewBytes: number = 64 * 1024

/** The statement of a command that neither validates a result nor records a remote client's commit. */
export const soleStatementOf = ({ id, steps }: Command): Step | undefined =>
  id === undefined && steps.length === 1 && steps[0]?.resultDigest === undefined ? steps[0] : undefined
