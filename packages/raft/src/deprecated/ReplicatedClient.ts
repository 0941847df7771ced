/** @deprecated Use `Replicated`, which exports all of it. */
export * from "../internal/hosting/clientLayers.ts"
