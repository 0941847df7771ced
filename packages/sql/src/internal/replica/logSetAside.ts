/** The log line for a database that the node has set aside. */
import * as Effect from "effect/Effect"
import { type Category, maxReplaced } from "../files/setAside.ts"

export const logSetAside = (path: string, category: Category, reason: string): Effect.Effect<void> =>
  Effect.logWarning(
    `the database was moved to ${path}, because ${reason}. ${
      category === "orphaned"
        ? "It may be the only copy of some writes: delete it once you no longer need it"
        : `The node keeps the newest ${maxReplaced} such files`
    }`
  )
