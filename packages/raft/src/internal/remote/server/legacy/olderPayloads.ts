/**
 * Strips undeclared fields from the payloads of older clients. If a payload's schema has no fields, an older client
 * sends the caller's object unchanged. Without stripping, a member would assume that the fields belong to a newer
 * version of the service, and reject the command permanently.
 */
import type { Call, RunCommands } from "../../protocol/clientMessages.ts"
import type { ServedService } from "../queryHandler.ts"

/** The first protocol version whose clients remove these fields themselves. */
const prunesFrom = 3

export const withoutUndeclaredFields = (
  request: RunCommands,
  services: ReadonlyMap<string, ServedService>
): RunCommands => {
  if ((request.speaks ?? 1) >= prunesFrom) return request
  const calls = request.do.map((call): Call => {
    const [service, tag, payload] = call
    const prune = services.get(service)?.commands.get(tag)?.prune
    return prune === undefined ? call : [service, tag, prune(payload)]
  })
  return { ...request, do: calls }
}
