const POD = /^[a-z0-9-]{1,63}\/[a-z0-9.-]{1,253}$/;

/** Whether a host's output is a valid `NAMESPACE/NAME` of a pod. */
export const isPodName = (printed: string): boolean => POD.test(printed);
