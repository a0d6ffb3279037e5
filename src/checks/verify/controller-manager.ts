import { leadingCheck } from './leader.ts';

export const controllerManager = leadingCheck('kube-controller-manager', 'Controller managers are healthy and have a leader');
