const POD = /^[a-z0-9-]{1,63}\/[a-z0-9.-]{1,253}$/;

/** Whether what a host has printed can be `NAMESPACE/NAME` of a pod. */
export const isPodName = (printed: string): boolean => POD.test(printed);
