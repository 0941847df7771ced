/** Creates the calendar for the services with `time: "date"`. */
import { Calendar } from "../../clocks/calendar.ts"
import { isQueryRequest, RerunBatch } from "../definition/localQueries.ts"
import { type HostedService, type HostedServices, prefixOf } from "../definition/multiService.ts"

export const isDated = ({ time }: HostedService): boolean => time === "date"

/** Maps the names of queries to the IDs of their services, for the services with dates. */
const queriesOf = (services: HostedServices): ReadonlyMap<string, string> =>
  new Map(
    [services.first, ...services.others].filter(isDated).flatMap((service) =>
      Object.keys(service.described.queries).map((tag) => [prefixOf(service, services) + tag, service.described.id])
    )
  )

/** Undefined if no service has dates. */
export const calendarOf = (services: HostedServices): Calendar | undefined => {
  if (![services.first, ...services.others].some(isDated)) return undefined
  const queries = queriesOf(services)
  const serviceOf = (query: unknown): string | undefined => {
    if (query instanceof RerunBatch) return query.firstRequests.map(serviceOf).find((id) => id !== undefined)
    return isQueryRequest(query) ? queries.get(query.tag) : undefined
  }
  return new Calendar(serviceOf)
}
