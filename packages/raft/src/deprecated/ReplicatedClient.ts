/** @deprecated Use `Replicated`, which has the same exports. */
export * from "../internal/hosting/clientLayers.ts"
