/** The messages of the replay check. */
import type { Index } from "../../../engine/data/LogPosition.ts"

type Names = ReadonlyArray<string>

export const redeploy = "To keep an edit of a command, run the previous version, stop it cleanly, and deploy again"
export const memberRemedy = "Roll this node back, or give each edited command a new `version`"

export const uncheckedSnapshot = "this node has not finished checking its handlers"

export const acceptWith = (index: Index): string => `To accept the different state, set RAFT_ACCEPT_REPLAY=${index}`

export const differs = (services: Names, index: Index): string =>
  `replaying the log up to entry ${index} gives ${services.join(", ")} a different state than before the restart`

export const unusable = (reason: string): string => `The checkpoint from the last shutdown is unusable: ${reason}`

export const overruled = (services: Names, index: Index): string =>
  `this version replays ${services.join(", ") || "the log"} differently, so the node keeps its state from the ` +
  `shutdown at entry ${index}. In a cluster, an edited command needs a new \`version\``

export const disagrees = (handlers: Names, index: Index): string =>
  `the code of ${handlers.join(", ")} has changed, and the state at entry ${index} differs from another member's`

export const unchecked = (handlers: Names, since: Index): string =>
  `the code of ${handlers.join(", ")} has changed, and no earlier hash covers its commands from entry ${since} on. ` +
  "If the edit changes their results, check the state"
