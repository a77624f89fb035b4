const app = require("express")();

// What the middleware method-override does.
app.use((request, _, next) => {
  const method = request.get("x-http-method-override");
  if (method && request.method === "POST") request.method = method.split(",")[0].trim().toUpperCase();
  next();
});

const operations = {
  "/admin": "/admin",
  "/admin/users": "/admin/users",
  "/public/page": "/public/page",
  "/public/users\\:purge": "/public/users:purge",
  "/public/@me/keys": "/public/@me/keys",
  "/b%C3%BCcher/list": "/b%C3%BCcher/list",
  "/users/:id/admin": "/users/7/admin",
  "/users/:id/profile": "/users/7/profile",
  "/files/{*rest}": "/files/x",
};
for (const [route, name] of Object.entries(operations)) {
  for (const method of ["GET", "POST", "DELETE"]) {
    app[method.toLowerCase()](route, (request, response) => {
      response.set("X-Ran", [method, name, request.get("x-tenant") ?? "", request.hostname].join("|")).end();
    });
  }
}
app.use((error, request, response, _) => response.sendStatus(400));
app.listen(Number(process.argv[2]), "127.0.0.1").keepAliveTimeout = 0;
