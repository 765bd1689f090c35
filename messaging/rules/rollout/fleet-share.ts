/** Whether routers are most of a fleet, so that their loss counts as a cut-off. A single router never is. */
export function isMostOfFleet(count: number, fleetSize: number): boolean {
  return count >= 2 && count > fleetSize / 2;
}
