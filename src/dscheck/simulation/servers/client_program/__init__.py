"""The *client program*: a supervised Python process on the clients' host, for a system that uses libraries.

It runs the system's class and its sessions, so their sockets, threads, timers and subprocesses are simulated
like a server's. The workload and the harness stay in dscheck's process, and use proxies:

    dscheck's process                       the client program
    workload: session.read(0)     call ->   the session, and its library   <-> simulated network
    `SimulatedServer.start`       <- call   system: server.start()

In reading order:

    choice   decides whether a class needs the program
    remote   dscheck's side
    withheld finds the variables that the class reads, but does not get
    node     the program's machine
    main     the program, which finds the user's modules with `search_path`
    garbage  decides when the program collects its garbage
    proxies  passes calls, results and exceptions between the two sides

A *channel* joins one task of dscheck with one thread of the program. Each may call the other while it waits
for a result. All channels share the *control connection*, which bypasses the simulated network.
"""
