/** How a user wants nodes to be drained. */
export interface DrainOptions {
  /** Deletes pods instead of evicting them, which ignores PodDisruptionBudgets, and includes pods without a controller. */
  force: boolean;
  /** How long pods may take to leave, in seconds. */
  timeout: number;
}
