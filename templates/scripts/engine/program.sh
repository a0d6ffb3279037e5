# `s_runs_program PID` succeeds if a unit's main process is running the unit's program, so that /proc describes that program. During a
# restart, the process may have exited since systemd reported it, or may still be systemd setting up a sandbox although the unit is already
# active (systemd.service(5), Type=simple).

s_runs_program() { [ -e "/proc/$1/exe" ] && [ ! "/proc/$1/exe" -ef /proc/1/exe ] && [ ! "/proc/$1/exe" -ef /usr/lib/systemd/systemd-executor ]; }
