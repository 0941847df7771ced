/** Clients of one database, for tests that run on a member and over HTTP. */
import { Effect } from "effect"
import { clientOf, serve } from "./route.ts"
import { startMember } from "./singleMember.ts"

export const backends = [
  ["a member", startMember()],
  ["HTTP", startMember().pipe(Effect.flatMap(serve), Effect.flatMap((url) => clientOf({ urls: [url] })))]
] as const
